package lab

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"quorumlab/linearizability"
	"quorumlab/sim"
)

// beginReport begins a failure report with what is broken. Call part to add a section.
func (r *Result) beginReport() (b *strings.Builder, part func(title, text string)) {
	b = new(strings.Builder)
	part = func(title, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			fmt.Fprintf(b, "\n%s\n%s\n", title, indent(text))
		}
	}
	fmt.Fprintf(b, "%v\n", r.Failure)
	part("What is broken:", r.Violation)
	if r.Failure.Judge == Inside {
		part("Where in the source, the innermost call first:", strings.Join(r.PanicCalls(), "\n"))
	}
	if r.Report.Verdict == linearizability.VerdictViolation {
		part("Which answer is wrong:", r.Report.Explain().String())
		part("What clients saw, which no order of the operations explains:", r.Report.String())
	}
	return b, part
}

// Account is the failure report, from what is broken to the last events before it.
func (r *Result) Account() string {
	b, part := r.beginReport()
	part(fmt.Sprintf("Run: %s on %s, seed %d, %d servers, %d clients, %d operations. Configuration:",
		r.Scenario.Name, r.Protocol.Name, r.Seed, r.Scenario.Servers, len(r.Scenario.Clients), len(r.Operations)), r.Configuration())
	part("To see it again:", r.Command())
	part("To watch it in the browser:", r.PlayCommand())
	faults := r.Faults.String()
	if faults == "" {
		faults = "none"
	}
	part("Faults:", faults)
	part("Overloaded servers, after the faults:", r.overload())
	part("The servers at the end:", strings.Join(r.States, "\n"))
	part("The last events before the failure:", SpaceTime(r.lastEvents(reportedEvents)))
	return b.String()
}

// lastEvents repeats the run and returns the last events before the failure was noticed.
func (r *Result) lastEvents(count int) []sim.Event {
	ring, end := sim.NewRing(count), r.FailedAt()
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		if e.At <= end {
			ring.Observe(e)
		}
	}))
	return ring.Events()
}

// reportedEvents is the number of events in a failure report.
const reportedEvents = 40

// Configuration describes the configuration of the run: as JSON for a swarm, otherwise one line for
// each field that the scenario sets.
func (r *Result) Configuration() string {
	config := r.Scenario.Config
	if config == nil {
		s := r.Scenario
		lines := fieldLines("", struct {
			Servers, Spares int
			Clients         []Load
			Duration        time.Duration
			World           sim.Config
			Settings        Settings
			Changes         Changes
			Settle          time.Duration
		}{s.Servers, s.Spares, s.Clients, s.Duration, s.World, s.Settings, s.Changes, s.Settle})
		return strings.Join(lines, "\n")
	}
	text, err := json.Marshal(config)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }
