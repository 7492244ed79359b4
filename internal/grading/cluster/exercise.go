package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/lab"
	"quorumlab/node"
	_ "quorumlab/report" // draws the pages
	"quorumlab/rsm"
)

// Maker makes a student's server. With snapshotEvery, the server takes a snapshot after
// that many entries; zero is never.
type Maker func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler

// Exercise is an exercise in stages.
type Exercise struct {
	Name     string // of the package
	Protocol string // "Raft"
	Stages   []*Stage
	Rules    map[string]Rule // by the names that violations have
	// Wrote says that a server writes an entry, given its index, command and term. Committed
	// says up to which index it knows entries to be committed.
	Wrote, Committed string
	// Promises returns a function that says what a message promises, or nothing. It may
	// remember what it has said, because a run is told from the start.
	Promises func() func(from, to string, m node.Message) string
}

// Rule is a rule of the protocol.
type Rule struct {
	Text string // quoted from the paper, or in our words
	Hint string // which part of the code most often breaks it
}

// Parts returns the stages as parts to grade. Each needs the one before.
func (e *Exercise) Parts(newServer Maker) (all []grading.Part) {
	reported := map[string]bool{}
	probes := steer.Probes{}
	for i, s := range e.Stages {
		t := &trial{Exercise: e, stage: s, newServer: newServer, reported: reported, probes: probes}
		p := grading.Part{Name: s.Name, Points: s.Points, Asks: s.Asks, Unlimited: true, Try: t.try, Warn: t.warn}
		if s.Simple != nil {
			p.Simple = t.trySimple
		}
		if i > 0 {
			p.Needs = []string{e.Stages[i-1].Name}
		}
		all = append(all, p)
	}
	return all
}

func (e *Exercise) searcher(scenario lab.Scenario, s *Stage, newServer Maker, w watching) searcher {
	return searcher{scenario, func() lab.Protocol { return e.protocol(s, newServer, w) }, s}
}

// explain tells a run up to its first wrong step. The effect is the run that cost the points, or nil.
func (e *Exercise) explain(f, effect *failedRun) string {
	description, details, _ := strings.Cut(f.description, "\n")
	r := report{summary: description, rule: e.rule(f.rule)}
	r.timeline, r.logs = e.narrate(f.run)
	if r.timeline == "" {
		r.timeline = fmt.Sprintf("Nothing happens on any of %d servers.\n", f.run.Scenario.Servers)
	}
	if o, ok := unanswered(f.run); ok {
		r.details += fmt.Sprintf("The operation: %s.\n", describeCall(o))
	}
	if calls := f.run.PanicCalls(); len(calls) > 0 {
		r.details += fmt.Sprintf("It is raised in %s\n", calls[0])
	}
	isSymptom := effect != nil && effect.rule == f.rule
	switch lastStep := details[:strings.LastIndex(details, "\n")+1]; { // the simulator adds the time
	case details != "" && f.run.Failure.Judge == lab.Live:
		r.details += fmt.Sprintf("The servers at the end:\n  %s\n", strings.ReplaceAll(details, "\n", "\n  "))
		r.logs = nil
	case lastStep != "" && isSymptom:
		r.details += "The last step:\n" + lastStep
	case lastStep != "":
		r.details += "The wrong step:\n" + lastStep
	}
	if effect != nil && !isSymptom && effect.rule != steps.Panic {
		r.consequence, _, _ = strings.Cut(effect.description, "\n")
	}
	return r.String()
}

func (e *Exercise) rule(name string) Rule { return cmp.Or(e.Rules[name], commonRules[name]) }

// First returns the first seed of a stage that breaks a rule, or zero if none of this number of
// seeds does. Zero seeds means as many as the stage has. It makes no steered runs.
func (e *Exercise) First(stage string, newServer Maker, seeds int) (seed uint64, rule string) {
	return e.first(stage, newServer, seeds, noSteps)
}

// FirstWrongStep is like First, but also checks each step against the paper.
func (e *Exercise) FirstWrongStep(stage string, newServer Maker, seeds int) (seed uint64, rule string) {
	return e.first(stage, newServer, seeds, allSteps)
}

func (e *Exercise) first(stage string, newServer Maker, seeds int, w watching) (seed uint64, rule string) {
	for _, s := range e.Stages {
		if s.Name == stage {
			s = e.adapt(s, newServer)
			if f := e.searcher(e.scenario(s), s, newServer, w).search(cmp.Or(seeds, s.Seeds)); f != nil {
				return f.run.Seed, f.rule
			}
			return 0, ""
		}
	}
	panic("there is no stage " + stage)
}

// FirstLoss returns the first stage in which a server loses points, the guarantee that it breaks, and
// how many percent of the stage's runs that took. It tries each stage with the given percentage of
// its runs, and explains nothing. The stage is empty if no points are lost.
func (e *Exercise) FirstLoss(newServer Maker, percent int) (stage, rule string, after float64) {
	probes := steer.Probes{}
	var adapted []*Stage
	for _, s := range e.Stages {
		s = e.adapt(s, newServer)
		adapted = append(adapted, s)
		seeds := s.Seeds * percent / 100
		steered := e.system(s, newServer, probes).Search(seeds * s.Steered)
		if steered.Broken != nil {
			return s.Name, steered.Broken.Invariant, 100 * float64(steered.Steps) / float64(s.Seeds*s.Steered)
		}
	}
	for _, s := range adapted {
		if f := e.searcher(e.scenario(s), s, newServer, noSteps).search(s.Seeds * percent / 100); f != nil {
			return s.Name, f.rule, 100 * float64(f.run.Seed) / float64(s.Seeds)
		}
		bare := s.withBareQuorums()
		if f := e.searcher(e.scenario(bare), bare, newServer, noSteps).search(s.Seeds * percent / 100 / seedsPerBareRun); f != nil {
			return s.Name, f.rule, 100 * float64(f.run.Seed*seedsPerBareRun) / float64(s.Seeds)
		}
	}
	return "", "", 0
}
