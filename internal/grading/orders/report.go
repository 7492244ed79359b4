package orders

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/internal/grading"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/worlds/picture"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	_ "quorumlab/report" // draws the pages
	"quorumlab/sim"
)

const (
	// endlessCalls is how many calls of an endless run its page shows.
	endlessCalls = 60
	// A long story is printed without its middle, and an endless one without its end.
	firstSteps, lastSteps = 18, 12
)

// report tells a failed run step by step, and writes its page.
func (s stage) report(failed *run) error {
	replayed := replayOf(failed)
	replayed.simulate()
	steps := replayed.timeline.steps

	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s.\n\n", failed.failure.rule, failed.failure.summary)
	switch {
	case failed.failure.endless:
		fmt.Fprintf(&b, "The run begins like this:\n%s\n", formatSteps(steps[:min(len(steps), firstSteps)]))
	case len(steps) > 0:
		fmt.Fprintln(&b, formatSteps(steps))
	}
	fmt.Fprintf(&b, "Where to look: %s\n", failed.failure.hint)

	page, err := grading.Page("orders-" + s.name + ".html")
	if err == nil {
		result := s.runInLab(failed, steps)
		err = outfile.Save(page, func(page string) error { return result.WriteReport(page, lab.Window{}) })
	}
	if err != nil {
		return fmt.Errorf("%sThere is no page: %w", b.String(), err)
	}
	return &grading.Counterexample{Text: b.String(), Page: page}
}

// replayOf returns a run that will repeat what a report shows of a failed one.
func replayOf(failed *run) *run {
	r := failed.replay()
	if failed.failure.endless {
		r.budget = endlessCalls
	}
	return r
}

func formatSteps(steps []picture.Step) string {
	var b strings.Builder
	omitted := len(steps) - firstSteps - lastSteps
	for i, step := range steps {
		switch {
		case omitted < 5 || i < firstSteps || i >= firstSteps+omitted:
			fmt.Fprintf(&b, "%10.2f s  %s\n", step.At.Seconds(), step.Text)
		case i == firstSteps:
			fmt.Fprintf(&b, "%12s  (%d more steps)\n", "", omitted)
		}
	}
	return b.String()
}

// runInLab repeats a failed run in package lab, which can make a page of it.
func (s stage) runInLab(failed *run, steps []picture.Step) *lab.Result {
	end := latency
	if len(steps) > 0 {
		end = steps[len(steps)-1].At
	}
	scenario := lab.Scenario{
		Name:     "orders-" + s.name,
		Title:    "Charge every order once: " + s.name,
		Story:    failed.failure.hint,
		Servers:  2,
		World:    world,
		Clients:  make([]lab.Load, 1+failed.consumers),
		Duration: end + time.Millisecond,
		Faults:   func(*rand.Rand, int) sim.Schedule { return nil },
		Workload: lab.Workload{
			Name:     "orders",
			Promises: promises,
			Driver: func(ctx workload.Context) workload.Driver {
				r := replayOf(failed)
				r.now = ctx.Now
				return driver{run: r, verdict: workload.Violation{Invariant: failed.failure.rule, Detail: failed.failure.summary, At: end}}
			},
		},
	}
	protocol := lab.Protocol{
		Name:     "student",
		Family:   "Your producer and consumer",
		Title:    "what you have written",
		Forgets:  true,
		Recorded: true,
	}
	return lab.Run(scenario.RepeatedBy(shell.GoTest("TestGrade", "-grade")), protocol, 1)
}

// driver is a repeated run as a workload.Service. Its verdict is that of the original run, of which
// it may repeat only the beginning.
type driver struct {
	*run
	verdict workload.Violation
}

func (driver) Done() bool                      { return true }
func (driver) Invariants() workload.Invariants { return nil }

func (d driver) Check(workload.End) workload.Findings {
	return workload.Findings{Violations: []workload.Violation{d.verdict}, Complete: true}
}
