package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
)

// validateExplored returns an error if the scenario sets a field that Explore does not support.
func (s Scenario) validateExplored() error {
	const why = "is not supported, because Explore uses its own clients and does not simulate time; remove it or use Test"
	switch {
	case s.userBites() != nil:
		return fmt.Errorf("the Bites field %s", why)
	case len(s.Expect) > 0:
		return fmt.Errorf("the Expect field %s", why)
	case s.Schedule != nil:
		return fmt.Errorf("the Schedule field %s", why)
	case s.userPromises() != nil:
		return fmt.Errorf("the Promises field %s", why)
	case s.Vary != nil && !s.hasFields():
		return fmt.Errorf("the Vary field %s", why)
	}
	for _, setting := range slices.Concat(s.edits.settings(), settingsOf(s.Set)) {
		name, value, _ := cutSetting(setting)
		// Explore accepts settings that disable a kind of fault, but it always runs the protocols
		// with their default options.
		if protocolAliases[name] != nil || name != "servers" && !slices.Contains([]string{"off", "0", "0s", "false"}, value) {
			return fmt.Errorf("%q in Set is not supported, because Explore can only disable faults; remove it or use Test", name)
		}
	}
	return nil
}

// checkWholeRun performs a normal, fault-free run. Unlike an explored schedule, the run has a
// well-defined end at which CheckAll can be called.
func (s Scenario) checkWholeRun(t *testing.T, p Protocol) {
	t.Helper()
	for _, field := range []string{"Clients", "Duration", "Settle"} {
		if s.has(field) {
			t.Logf("note: %s applies only to the final fault-free run, not to the explored schedules.", field)
		}
	}
	var r *Result
	run := s.wholeRun().RepeatedBy(shell.GoTest(t.Name()))
	if err := run.guarded(testLimits(), func(run Scenario) { r = Run(run, p, 1) }); err != nil {
		t.Error(err)
	} else if r.Violation != "" {
		t.Error(r.Account())
	} else if r.Err != nil {
		t.Error(r.Err)
	}
}

// wholeRun returns the fault-free scenario that checkWholeRun runs.
func (s Scenario) wholeRun() Scenario {
	run := Scenario{
		Name:       exploreName,
		Servers:    s.draft(1).Servers,
		Workload:   s.Workload,
		Clients:    s.Clients,
		Duration:   cmp.Or(s.Duration, 2*time.Second) + cmp.Or(s.Settle, DefaultSettle),
		SafetyOnly: true,
	}
	run.only = s.only
	run.outsideOnly = s.outsideOnly
	if run.Clients == nil {
		run.Clients = []Load{{Sessions: 1, Think: 100 * time.Millisecond}}
	}
	return run.WithDefaults()
}

// exploredOperation returns the evidence counts to add when a command is sent or, if answered is
// set, when it completes.
func exploredOperation(command *Invocation, answered bool) evidence.Operations {
	writes, reads := oneIf(!command.ReadOnly), oneIf(command.ReadOnly)
	if answered {
		return evidence.Operations{Answered: 1, WritesConfirmed: writes, ReadsAnswered: reads}
	}
	return evidence.Operations{Called: 1, Writes: writes, Reads: reads}
}

// judgeExplored verifies that an exploration that found no violation provides enough evidence to
// pass.
func (s Scenario) judgeExplored(t *testing.T, p Protocol, tried string, operations evidence.Operations) {
	t.Helper()
	// Users rerun a single schedule with -seed to confirm a fix. Once the bug is fixed, that
	// schedule may complete no operations, so don't require evidence from it.
	e := evidence.Evidence{Runs: 1, Operations: operations, Waived: s.AllowNoEvidence || testflags.Given("seed")}
	for _, name := range p.invariantNames() {
		if !s.outsideOnly && (s.only == "" || strings.EqualFold(name, s.only)) {
			e.AddInvariant(name)
		}
	}
	e.Protocol = "no violation in " + tried
	if j := evidence.Judge(e, evidence.Options{Waiver: evidence.InGo}); j.Passes() {
		fmt.Fprintln(t.Output(), evidence.Report([]evidence.Passed{{Evidence: e, Judgement: j}}, ""))
	} else {
		t.Errorf("%s: %v", e.Protocol, j)
	}
}
