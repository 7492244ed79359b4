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
	_ "quorumlab/report" // registers the HTML report writer
	"quorumlab/rsm"
)

// Maker creates a student's server. The server should take a snapshot every snapshotEvery log
// entries, or never if snapshotEvery is zero.
type Maker func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler

// Exercise describes a staged exercise: its stages, the rules that they check, and the wording of
// its failure reports.
type Exercise struct {
	Name     string // name of the exercise's package
	Protocol string // display name of the protocol, such as "Raft"
	Stages   []*Stage
	Rules    map[string]Rule // keyed by the invariant name in a violation
	// Wrote and Committed are format strings for the timeline. Wrote describes a server writing a
	// log entry, and takes the entry's index, command and term. Committed describes a server
	// advancing its commit index, and takes the new index.
	Wrote, Committed string
	// Promises returns a function that describes a sent message for the timeline, such as a vote or
	// an acknowledgement, or returns "" to omit it. The function may keep state, because it sees
	// the messages of a run in order from the beginning.
	Promises func() func(from, to string, m node.Message) string
}

// Rule explains a protocol rule in a failure report.
type Rule struct {
	Text string // statement of the rule, quoted or paraphrased from the paper
	Hint string // advice on which code most often violates the rule
}

// Parts returns one gradable part for each stage. Each part requires the previous part to pass.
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
	return searcher{scenario, e.protocol(s, newServer, w), s}
}

// explain returns the failure report for f, a run that ends at the first step in which the
// student's server breaks a rule. The effect argument is the run whose violated guarantee cost the
// student points, or nil if the report is only a warning.
func (e *Exercise) explain(f, effect *failedRun) string {
	description, details, _ := strings.Cut(f.description, "\n")
	r := report{summary: description, rule: e.rule(f.rule)}
	r.timeline, r.logs = e.narrate(f.run)
	if r.timeline == "" {
		r.timeline = fmt.Sprintf("None of the %d servers does anything.\n", f.run.Scenario.Servers)
	}
	if o, ok := unanswered(f.run); ok {
		r.details += fmt.Sprintf("Operation without a response: %s.\n", describeCall(o))
	}
	if calls := f.run.PanicCalls(); len(calls) > 0 {
		r.details += fmt.Sprintf("The panic occurred in %s\n", calls[0])
	}
	isSymptom := effect != nil && effect.rule == f.rule
	// Drop the last line of details, to which the simulator appends the time.
	switch lastStep := details[:strings.LastIndex(details, "\n")+1]; {
	case details != "" && f.run.Failure.Judge == lab.Live:
		r.details += fmt.Sprintf("Final server states:\n  %s\n", strings.ReplaceAll(details, "\n", "\n  "))
		r.logs = nil
	case lastStep != "" && isSymptom:
		r.details += "Last step:\n" + lastStep
	case lastStep != "":
		r.details += "Incorrect step:\n" + lastStep
	}
	if effect != nil && !isSymptom && effect.rule != steps.Panic {
		r.original, _, _ = strings.Cut(effect.description, "\n")
	}
	return r.String()
}

func (e *Exercise) rule(name string) Rule { return cmp.Or(e.Rules[name], commonRules[name]) }

// First runs the named stage with seeds 1 to seeds, and returns the first failing seed and the rule
// that it violates. It returns zero if every seed passes. If seeds is zero, it defaults to the
// stage's Seeds. First performs no steered runs.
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
	panic("unknown stage " + stage)
}

// FirstLoss grades a server without producing a report. It returns the first stage of the exercise
// that the server is found to fail, the violated guarantee, and the percentage of the stage's runs
// needed to find the violation. It performs only the given percentage of each stage's runs. The
// stage result is "" if every stage passes.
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
