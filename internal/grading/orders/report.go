package orders

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/internal/grading"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	_ "quorumlab/report" // registers the HTML report writer
	"quorumlab/sim"
)

const (
	// endlessCalls is the number of calls by the student's code that the HTML report shows for a
	// run that never terminates.
	endlessCalls = 60
	// The report prints only the first and last steps of a long timeline. If the run never
	// terminates, it prints only the first steps.
	firstSteps, lastSteps = 18, 12
)

// report returns an error that contains the timeline of a failed run, and writes the run's HTML
// page.
func (s stage) report(failed *run) error {
	replayed := replayOf(failed)
	replayed.simulate()
	steps := replayed.timeline.steps

	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s.\n\n", failed.failure.rule, failed.failure.summary)
	switch {
	case failed.failure.endless:
		fmt.Fprintf(&b, "The first steps of the run:\n%s\n", formatSteps(steps[:min(len(steps), firstSteps)]))
	case len(steps) > 0:
		fmt.Fprintln(&b, formatSteps(steps))
	}
	fmt.Fprintf(&b, "Hint: %s\n", failed.failure.hint)

	page, err := grading.Page("orders-" + s.name + ".html")
	if err == nil {
		result := s.runInLab(failed, steps)
		err = outfile.Save(page, func(page string) error { return result.WriteReport(page, lab.Window{}) })
	}
	if err != nil {
		return fmt.Errorf("%sCould not write the HTML report: %w", b.String(), err)
	}
	return &grading.Counterexample{Text: b.String(), Page: page}
}

// replayOf returns a run that replays failed for a report. If the failed run never terminated, the
// replay stops after endlessCalls calls.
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
			fmt.Fprintf(&b, "%12s  (%d steps omitted)\n", "", omitted)
		}
	}
	return b.String()
}

// runInLab replays a failed run in package lab, so that the result can be written as an HTML page.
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
		Name:       "student",
		Family:     "Your producer and consumer",
		Title:      "your solution",
		Guarantees: lab.Guarantees{MayForget: true},
		Recorded:   true,
	}
	return lab.Run(scenario.RepeatedBy(shell.GoTest("TestGrade", "-grade")), protocol, 1)
}

// driver adapts a replayed run to package workload. It reports the verdict of the original run,
// because the replay may cover only the beginning of that run.
type driver struct {
	*run
	verdict workload.Violation
}

func (driver) Done() bool                      { return true }
func (driver) Invariants() workload.Invariants { return nil }

func (d driver) Check(workload.End) workload.Findings {
	return workload.Findings{Violations: []workload.Violation{d.verdict}, Complete: true}
}
