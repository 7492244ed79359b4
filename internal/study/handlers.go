package study

import (
	"fmt"

	"quorumlab/internal/history/effects"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// handlerDriver is implemented by workload drivers whose consumers can run a user-supplied handler.
type handlerDriver interface{ HandlerClients() []int }

func hasHandlers(s lab.Scenario) bool {
	if !IsQueue(s) || !takesChecker(s) {
		return false
	}
	driver, ok := s.Workload.Driver(workload.Context{}).(handlerDriver)
	return ok && len(driver.HandlerClients()) > 0
}

// requireNoState returns an error if a queue handler keeps state between runs. It runs each
// position twice and compares the results. It must be called before any other run, because only the
// very first run sees the handler's variables in their initial state. Later runs could match each
// other exactly while producing wrong measurements.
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
			continue // the run failed, which the study will report later
		}
		if first.Fingerprint != second.Fingerprint || !first.Messages.Journal.SameStories(second.Messages.Journal) {
			return &CallbackError{seed, fmt.Sprintf("seed %d: %v", seed, effects.ErrOutsideState)}
		}
	}
	return nil
}
