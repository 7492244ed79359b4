package study

import (
	"fmt"

	"quorumlab/internal/history/effects"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// handlerDriver has consumers that may run a user's function.
type handlerDriver interface{ HandlerClients() []int }

func hasHandlers(s lab.Scenario) bool {
	if !IsQueue(s) || !takesChecker(s) {
		return false
	}
	driver, ok := s.Workload.Driver(workload.Context{}).(handlerDriver)
	return ok && len(driver.HandlerClients()) > 0
}

// requireNoState makes a run of each position twice, before any other run. Only the first one finds the variables of
// a queue's handler empty. Later ones would repeat exactly, with wrong numbers.
func (p *Plan) requireNoState() error {
	seed := p.study.FirstSeed
	for _, at := range p.positions {
		if !hasHandlers(scenarioForSeed(at.scenario, seed)) {
			continue
		}
		s := at.scenario.WithChecker(linearizability.CheckerFast)
		first := lab.Run(s, p.study.Protocols[0], seed)
		second := lab.Run(s, p.study.Protocols[0], seed)
		if first.Messages == nil || second.Messages == nil {
			continue // the study reports why
		}
		if first.Fingerprint != second.Fingerprint || !first.Messages.Journal.SameStories(second.Messages.Journal) {
			return &CallbackError{seed, fmt.Sprintf("seed %d: %v", seed, effects.ErrOutsideState)}
		}
	}
	return nil
}
