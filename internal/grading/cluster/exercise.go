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
func (x *Exercise) Parts(make Maker) (all []grading.Part) {
	told := map[string]bool{}
	probes := steer.Probes{}
	for i, s := range x.Stages {
		t := &trial{Exercise: x, stage: s, make: make, told: told, probes: probes}
		p := grading.Part{Name: s.Name, Points: s.Points, Asks: s.Asks, Unlimited: true, Try: t.try, Warn: t.warn}
		if s.Simple != nil {
			p.Simple = t.trySimple
		}
		if i > 0 {
			p.Needs = []string{x.Stages[i-1].Name}
		}
		all = append(all, p)
	}
	return all
}

func (x *Exercise) hunter(under lab.Scenario, s *Stage, make Maker, w watching) hunter {
	return hunter{under, func() lab.Protocol { return x.protocol(s, make, w) }, s}
}

// explain tells a run up to its first wrong step. The effect is the run that cost the points, or nil.
func (x *Exercise) explain(f, effect *found) string {
	how, details, _ := strings.Cut(f.how, "\n")
	r := report{what: how, rule: x.rule(f.rule)}
	r.story, r.logs = x.narrate(f.run)
	if r.story == "" {
		r.story = fmt.Sprintf("Nothing happens on any of %d servers.\n", f.run.Scenario.Servers)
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
		r.harm, _, _ = strings.Cut(effect.how, "\n")
	}
	return r.String()
}

func (x *Exercise) rule(name string) Rule { return cmp.Or(x.Rules[name], commonRules[name]) }

// First returns the first seed of a stage that breaks a rule, or zero if none of this number of
// seeds does. Zero seeds means as many as the stage has. It makes no steered runs.
func (x *Exercise) First(stage string, make Maker, seeds int) (seed uint64, rule string) {
	return x.first(stage, make, seeds, noSteps)
}

// FirstWrongStep is like First, but also checks each step against the paper.
func (x *Exercise) FirstWrongStep(stage string, make Maker, seeds int) (seed uint64, rule string) {
	return x.first(stage, make, seeds, allSteps)
}

func (x *Exercise) first(stage string, make Maker, seeds int, w watching) (seed uint64, rule string) {
	for _, s := range x.Stages {
		if s.Name == stage {
			s = x.adapt(s, make)
			if f := x.hunter(x.scenario(s), s, make, w).hunt(cmp.Or(seeds, s.Seeds)); f != nil {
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
func (x *Exercise) FirstLoss(make Maker, percent int) (stage, rule string, after float64) {
	probes := steer.Probes{}
	var adapted []*Stage
	for _, s := range x.Stages {
		s = x.adapt(s, make)
		adapted = append(adapted, s)
		seeds := s.Seeds * percent / 100
		steered := x.system(s, make, probes).Search(seeds * s.Steered)
		if steered.Broken != nil {
			return s.Name, steered.Broken.Invariant, 100 * float64(steered.Steps) / float64(s.Seeds*s.Steered)
		}
	}
	for _, s := range adapted {
		if f := x.hunter(x.scenario(s), s, make, noSteps).hunt(s.Seeds * percent / 100); f != nil {
			return s.Name, f.rule, 100 * float64(f.run.Seed) / float64(s.Seeds)
		}
		bare := s.withBareQuorums()
		if f := x.hunter(x.scenario(bare), bare, make, noSteps).hunt(s.Seeds * percent / 100 / seedsPerBareRun); f != nil {
			return s.Name, f.rule, 100 * float64(f.run.Seed*seedsPerBareRun) / float64(s.Seeds)
		}
	}
	return "", "", 0
}
