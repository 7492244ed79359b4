package cluster

import (
	"cmp"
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

// trial grades one stage of a student's server.
type trial struct {
	*Exercise
	stage     *Stage
	newServer Maker

	reported  map[string]bool // the rules of which the student has heard, in all stages
	probes    steer.Probes    // of all stages
	forbidden *steer.Finding  // the first forbidden step of the steered runs, or nil
}

const (
	firstSeeds   = 100 // run before the steered runs, because the player can show a failure in the simulator
	simpleSeeds  = 20
	watchedSeeds = 50 // in which a warning is sought
)

// try runs the stage and returns what is wrong, told step by step.
func (t *trial) try() error {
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

// trySimple runs the stage with its simple plot. Nothing is shrunk, because a student should first
// fix what try has found.
func (t *trial) trySimple() error {
	if err := t.adaptStage(); err != nil {
		return err
	}
	simple := *t.stage
	simple.only = simple.Simple
	var f *failedRun
	err := t.guarded(&simple, func(scenario lab.Scenario) {
		f = t.searcher(scenario, &simple, t.newServer, noSteps).search(simpleSeeds)
	})
	if err != nil || f == nil {
		return err
	}
	description, _, _ := strings.Cut(f.description, "\n")
	return fmt.Errorf("a simple case fails, but fix the earlier stage first: %s", description)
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

// simulate runs the stage in the simulator, without the first seeds that have passed already.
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

// counterexample returns a text about a failed run, and writes the stage's page.
func (t *trial) counterexample(text string, write func(page string) error) *grading.Counterexample {
	shown := &grading.Counterexample{Text: text}
	page, err := grading.Page(t.Name + "-" + t.stage.Name + ".html")
	if err == nil {
		err = outfile.Save(page, write)
	}
	if err != nil {
		shown.Text += fmt.Sprintf("There is no page: %v\n", err)
		return shown
	}
	shown.Page = page
	return shown
}

// steer makes steered runs.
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

// warn tells the first step that the paper forbids, unless the student has heard of its rule.
func (t *trial) warn() (text string) {
	if f := t.forbidden; f != nil && !t.reported[f.Invariant] {
		var story steer.Story
		if watched(func() { story = f.TellForbidden() }) == nil {
			return t.explainSteered(story) + warningFooter
		}
	}
	if len(t.reported) > 0 { // the same step would be found again
		return ""
	}
	// The rules for timers hold only if timers are punctual, so steered runs don't check them.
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

const warningFooter = "This step cost no points, because no run broke a guarantee after it. Make sure that you know why it is correct.\n"

// explainSteered tells a steered run, and blames its first forbidden step.
func (t *trial) explainSteered(s steer.Story) string {
	first := cmp.Or(s.Forbidden, s.Broken)
	t.reported[first.Invariant] = true
	r := report{summary: first.Error(), timeline: listSteps(s), logs: s.Logs, rule: t.rule(first.Invariant)}
	if s.StepText != "" {
		r.details = "The wrong step:\n" + s.StepText
	}
	if s.Broken != nil && s.Broken.Invariant != first.Invariant {
		r.consequence = s.Broken.Error()
	}
	return r.String()
}
