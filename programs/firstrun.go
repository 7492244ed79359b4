package programs

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// A test begins with a run without faults. A wrong port or URL would fail every seed, in reports that are
// about faults. This run says so plainly. It ends as soon as each kind of operation has succeeded.
const (
	firstRunLength = 30 * time.Second // at least, unless it ends early
	// After this many operations, a workload has probably made each of its kinds.
	enoughOperations = 10
	// Fewer operations than this may all have been unlucky, or too early.
	significantOperations = 3
	// programsWork is the name of the violation that ends the first run early.
	programsWork = "Programs Work"
)

// trial is what the first run has seen so far.
type trial struct {
	operations       int             // that have begun
	begun, succeeded map[string]bool // kinds of operations
}

// kindOf names the kind of an operation, such as "write".
func (c Cluster) kindOf(input linearizability.Input) string {
	if c.Step != nil {
		return "step"
	}
	if _, swaps := input.(linearizability.CompareAndSwap); swaps {
		return "compare-and-swap"
	}
	return strings.ToLower(reflect.TypeOf(input).Name())
}

// kindOfCommand is kindOf for an operation as a client machine gets it.
func (c Cluster) kindOfCommand(command string) string {
	o, _ := readLine([]byte(command)) // a step has no line, and needs none
	return c.kindOf(o.Input)
}

// noteBegun notes the first attempt at an operation.
func (r *run) noteBegun(command string) {
	if r.trial == nil || command == "" { // Check has no command
		return
	}
	r.trial.operations++
	r.trial.begun[r.cluster.kindOfCommand(command)] = true
}

// noteSucceeded notes that an operation has succeeded, and ends a first run that has seen enough.
func (r *run) noteSucceeded(command string) {
	if r.trial == nil {
		return
	}
	r.trial.succeeded[r.cluster.kindOfCommand(command)] = true
	enough := r.cluster.Step != nil || r.trial.operations >= enoughOperations
	if enough && len(r.trial.succeeded) == len(r.trial.begun) {
		r.fail(firstClient, programsWork, "each kind of operation has succeeded")
	}
}

// tryWithoutFaults makes the first run, and ends the test if a kind of operation never succeeds in it.
// Otherwise it returns another failure of that run, or nil.
func (c Cluster) tryWithoutFaults(t *testing.T, b *testBinary) *lab.Result {
	t.Helper()
	seeds, err := testflags.Chosen(1)
	chosenRun := testflags.Schedule != "" || testflags.Debug != ""
	if err != nil || chosenRun || c.extension.Scenario != nil { // lab.Test reports the error; the steps of mqsim can't fail
		return nil
	}
	c.Duration = max(c.Duration, c.Settle, firstRunLength) + significantOperations*c.Timeout
	var first *run
	s := c.scenario(func(w *sim.World, r lab.Replay) lab.Programs {
		first = newRun(w, b.start(r, true), r, c, true)
		return first
	})
	result := lab.Run(s.WithFaults(nil), s.Protocols[0], seeds[0])
	if result.Err != nil || result.Failure.Invariant == programsWork {
		return nil
	}
	violation := first.neverSucceeded(result.Operations)
	if violation == "" || result.Failure.Judge == lab.Inside { // a panic says more, and the seeds will shrink it
		if result.Violation == "" {
			return nil
		}
		return result
	}
	result.Verdict = linearizability.VerdictViolation
	result.Failure = lab.Class{Judge: lab.Live, Invariant: "Liveness"}
	result.Violation = violation
	result.Report = linearizability.Report{}
	if testflags.Artifacts() {
		written, err := result.WriteArtifacts(testflags.ArtifactDir(t))
		if err != nil {
			t.Error(err)
		}
		t.Logf("The first run: wrote %s", strings.Join(written, " "))
	}
	t.Fatalf("%s\nThe runs with faults were left out, so there is no verdict on them.", firstReport(t, result))
	return nil
}

// firstReport is the report of a first run. Only the whole test repeats that.
func firstReport(t *testing.T, r *lab.Result) string {
	again := shell.GoTest(t.Name(), testflags.Name("seed"), fmt.Sprint(r.Seed), "-artifacts")
	return strings.Replace(r.Account(), r.Command(), again, 1)
}

// neverSucceeded describes the first kind of operation that has had its chance and has never succeeded. It
// returns "" if there is none.
func (r *run) neverSucceeded(operations []lab.Operation) string {
	seen := make(map[string]bool)
	for _, first := range operations {
		kind := r.cluster.kindOf(first.Input)
		if seen[kind] {
			continue
		}
		seen[kind] = true
		sameKind := slices.DeleteFunc(slices.Clone(operations), func(o lab.Operation) bool { return r.cluster.kindOf(o.Input) != kind })
		last := sameKind[len(sameKind)-1]
		if slices.ContainsFunc(sameKind, succeeded) || len(sameKind) < significantOperations || last.Called < r.cluster.Settle {
			continue
		}
		if !slices.ContainsFunc(operations, succeeded) && r.cluster.Step == nil {
			kind, sameKind = "operation", operations
		}
		return fmt.Sprintf("No %s has succeeded, although there are no faults. Clients have tried %d in %v.\n%s",
			kind, len(sameKind), last.Ended.Round(time.Second), r.explainFailed(sameKind))
	}
	return ""
}

func succeeded(o lab.Operation) bool { return o.Outcome == linearizability.OutcomeOK }

// explainFailed says why some operations have failed.
func (r *run) explainFailed(operations []lab.Operation) string {
	if r.cluster.Step == nil {
		// The first ones may have come before the service was ready, and the last ones had no time to return.
		return r.ExplainUnanswered(operations[len(operations)/2])
	}
	if len(r.failedAttempts) == 0 {
		return "None has returned."
	}
	return "The last error: " + r.failedAttempts[len(r.failedAttempts)-1].err
}
