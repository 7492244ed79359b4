package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/ending"
	"quorumlab/internal/grading/steer"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
)

// trial grades a student's server on one stage.
type trial struct {
	*Exercise
	stage     *Stage
	newServer Maker

	reported  map[string]bool // rules already reported to the student; shared by all stages
	probes    steer.Probes    // measured batch size limits of the solution; shared by all stages
	forbidden *steer.Finding  // first steered run that deviated from the paper, or nil
	tried     bool            // whether try has run
}

const (
	// firstSeeds is the number of ordinary simulator runs performed before package steer searches
	// for rare interleavings. They come first because only a simulator failure can be shown in the
	// browser-based player.
	firstSeeds   = 100
	simpleSeeds  = 20
	watchedSeeds = 50 // number of seeds searched for a warning
)

// try runs the stage. If a run fails, the error contains its failure report.
func (t *trial) try() error {
	t.tried = true
	if err := t.adaptStage(); err != nil {
		return err
	}
	seeds := cmp.Or(testflags.Seeds, t.stage.Seeds)
	if err := t.simulate(t.stage, 0, min(seeds, firstSeeds)); err != nil {
		return err
	}
	if err := t.steer(seeds * t.stage.Steered); err != nil || seeds <= firstSeeds {
		return err
	}
	if err := t.simulate(t.stage, firstSeeds, seeds); err != nil {
		return err
	}
	return t.simulate(t.stage.withBareQuorums(), 0, seeds/seedsPerBareRun)
}

// trySimple runs the stage with only its easier fault schedule, [Stage.Simple], which is worth half
// the points. If try has run, its failure is the one that the report shows, so trySimple does not
// shrink a failing run or replace the stage's page.
func (t *trial) trySimple() error {
	if err := t.adaptStage(); err != nil {
		return err
	}
	simple := *t.stage
	simple.only = simple.Simple
	if !t.tried {
		return t.simulate(&simple, 0, simpleSeeds)
	}
	var f *failedRun
	err := t.guarded(&simple, func(scenario lab.Scenario) {
		f = t.searcher(scenario, &simple, t.newServer, noSteps).search(simpleSeeds)
	})
	if err != nil || f == nil {
		return err
	}
	description, _, _ := strings.Cut(f.description, "\n")
	return errors.New(description)
}

func (t *trial) adaptStage() error {
	var adapted *Stage
	err := watched(func() { adapted = t.adapt(t.stage, t.newServer) })
	if err == nil {
		t.stage = adapted
	}
	return err
}

func (t *trial) guarded(s *Stage, run func(scenario lab.Scenario)) error {
	return t.scenario(s).RepeatedBy(shell.GoTest("TestGrade", "-grade")).Guarded(grading.CallLimit, func(scenario lab.Scenario) {
		ending.Guard(func() { run(scenario) })
	})
}

// simulate runs the stage in the simulator with seeds passed+1 to seeds, and reports the first
// failure.
func (t *trial) simulate(s *Stage, passed, seeds int) error {
	var f, effect *failedRun
	err := t.guarded(s, func(scenario lab.Scenario) {
		effect = t.searcher(scenario, s, t.newServer, noSteps).searchAfter(passed, seeds)
		if effect != nil {
			h := t.searcher(scenario, s, t.newServer, blamable(effect.rule))
			f = h.shrink(h.shortest(h.rerun(effect)))
		}
	})
	if err != nil || f == nil {
		return err
	}
	t.reported[f.rule] = true
	return t.counterexample(t.explain(f, effect), func(page string) error { return f.run.WriteReport(page, lab.Window{}) })
}

// counterexample calls write to create the stage's HTML page, and returns a Counterexample with the
// given text and the page's path.
func (t *trial) counterexample(text string, write func(page string) error) *grading.Counterexample {
	shown := &grading.Counterexample{Text: text}
	page, err := grading.Page(t.Name + "-" + t.stage.Name + ".html")
	if err == nil {
		err = outfile.Save(page, write)
	}
	if err != nil {
		shown.Text += fmt.Sprintf("Could not write the HTML report: %v\n", err)
		return shown
	}
	shown.Page = page
	return shown
}

// steer searches for a violated guarantee by choosing every message delivery and timeout itself,
// within the given budget of steps. The error contains the report for the first violation found.
func (t *trial) steer(steps int) error {
	var found steer.Result
	var story steer.Story
	err := watched(func() {
		found = t.system(t.stage, t.newServer, t.probes).Search(steps)
		if found.Broken != nil {
			story = found.Broken.TellBroken()
		}
	})
	if err != nil {
		return err
	}
	t.forbidden = found.Forbidden
	if found.Broken == nil {
		return nil
	}
	title := "Build " + t.Protocol + ": " + t.stage.Name
	return t.counterexample(t.explainSteered(story), func(page string) error { return writeDiagram(page, title, story) })
}

// warn returns a warning about the first step that deviates from the paper, unless the same rule
// has already been reported to the student.
func (t *trial) warn() (text string) {
	if f := t.forbidden; f != nil && !t.reported[f.Invariant] {
		var story steer.Story
		if watched(func() { story = f.TellForbidden() }) == nil {
			return t.explainSteered(story) + warningFooter
		}
	}
	if len(t.reported) > 0 { // the search would only find the same step again
		return ""
	}
	// The paper's timer rules hold only if timers fire on time. Package steer delays timers and so
	// skips those rules, which we check in the simulator instead.
	var f *failedRun
	err := t.guarded(t.stage, func(scenario lab.Scenario) {
		h := t.searcher(scenario, t.stage, t.newServer, allSteps)
		f = h.search(min(cmp.Or(testflags.Seeds, watchedSeeds), watchedSeeds))
		if f != nil {
			f = h.shrink(f)
		}
	})
	if err != nil || f == nil {
		return ""
	}
	t.reported[f.rule] = true
	return t.explain(f, nil) + warningFooter
}

const warningFooter = "This step deviates from the paper, but it cost no points because it did not lead to a violation in any run. " +
	"The runs do not cover every schedule, so either correct the step or make sure that it is safe.\n"

// explainSteered returns the failure report for a run that package steer found. It attributes the
// failure to the first step that deviates from the protocol's paper, if there is one.
func (t *trial) explainSteered(s steer.Story) string {
	first := cmp.Or(s.Forbidden, s.Broken)
	t.reported[first.Invariant] = true
	r := report{summary: first.Error(), timeline: listSteps(s), logs: s.Logs, rule: t.rule(first.Invariant)}
	if s.StepText != "" {
		r.details = "Incorrect step:\n" + s.StepText
	}
	if s.Broken != nil && s.Broken.Invariant != first.Invariant {
		r.consequence = s.Broken.Error()
	}
	return r.String()
}
