package programs

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Every test begins with a fault-free run. Without it, a configuration mistake such as a wrong port
// or URL would fail every seed, with reports that blame the faults. The run ends as soon as each
// kind of operation has succeeded.
const (
	firstRunLength = 30 * time.Second // minimum duration, unless the run succeeds early
	// enoughOperations is the number of operations after which a workload has probably issued every
	// kind of operation.
	enoughOperations = 10
	// significantOperations is the number of times that a kind of operation must fail before we
	// report that it never works. Fewer failures may just be bad luck, or the service may still
	// have been starting.
	significantOperations = 3
	// programsWork names a fake violation that we raise to stop the initial fault-free run early,
	// once every kind of operation has succeeded.
	programsWork = "Programs Work"
)

// trial tracks the progress of the initial fault-free run.
type trial struct {
	operations       int             // number of operations started
	begun, succeeded map[string]bool // sets of operation kinds
}

// kindOf returns the name of an operation's kind, such as "write".
func (c Cluster) kindOf(input linearizability.Input) string {
	if c.Step != nil {
		return "step"
	}
	if _, swaps := input.(linearizability.CompareAndSwap); swaps {
		return "compare-and-swap"
	}
	return strings.ToLower(reflect.TypeOf(input).Name())
}

// kindOfCommand is like kindOf, but takes the encoded operation that is sent to a client machine.
func (c Cluster) kindOfCommand(command string) string {
	o, _ := readLine([]byte(command)) // a call to Cluster.Step cannot be decoded, but kindOf ignores its input anyway
	return c.kindOf(o.Input)
}

// noteBegun records the first attempt at an operation.
func (r *run) noteBegun(command string) {
	if r.trial == nil || command == "" { // an operation with no command represents the final call to Cluster.Check
		return
	}
	r.trial.operations++
	r.trial.begun[r.cluster.kindOfCommand(command)] = true
}

// noteSucceeded records a successful operation, and stops the first run once every kind of
// operation has succeeded.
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

// tryWithoutFaults performs the initial fault-free run, and aborts the test if some kind of
// operation never succeeds. If the run fails for a different reason, tryWithoutFaults returns its
// result. Otherwise it returns nil.
func (c Cluster) tryWithoutFaults(t *testing.T, b *testBinary) *lab.Result {
	t.Helper()
	seeds, err := testflags.Chosen(1)
	chosenRun := testflags.Schedule != "" || testflags.Debug != ""
	// Skip the fault-free run if the seed flag is invalid, which lab.Test reports later, or if the
	// user chose a specific run. Also skip it for package mqsim, whose client operations cannot
	// fail.
	if err != nil || chosenRun || c.extension.Scenario != nil {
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
	// A panic is more informative than failed operations, and the regular seeds will find and
	// shrink it.
	if violation == "" || result.Failure.Judge == lab.Inside {
		if result.Violation == "" {
			return nil
		}
		return result
	}
	result.Verdict = linearizability.VerdictViolation
	result.Failure = lab.Class{Judge: lab.Live, Invariant: "Liveness"}
	result.Violation = violation
	result.Report = linearizability.Report{}
	resultpage.Begin(t, "").AddProtocol(result.Protocol.Name).Start(t)
	if testflags.Artifacts() {
		written, err := result.WriteArtifacts(testflags.ArtifactDir(t))
		if err != nil {
			t.Error(err)
		}
		resultpage.For(t).AddRun(resultpage.Files{Label: "without faults"}, written)
	}
	resultpage.Fatalf(t, "%s\nThe runs with faults were skipped, so they have no verdict.", firstReport(t, result))
	return nil
}

// firstReport returns the failure report for the initial fault-free run. It substitutes a command
// that reruns the whole test, which is the only way to reproduce that run.
func firstReport(t *testing.T, r *lab.Result) string {
	again := shell.GoTest(t.Name(), testflags.Name("seed"), fmt.Sprint(r.Seed), "-artifacts")
	return strings.Replace(r.Account(), r.Command(), again, 1)
}

// neverSucceeded describes the first kind of operation that never succeeded despite enough
// attempts. It returns "" if there is no such kind.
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
		return fmt.Sprintf("No %s succeeded, even without faults. Clients made %d attempts in %v.\n%s",
			kind, len(sameKind), last.Ended.Round(time.Second), r.explainFailed(sameKind))
	}
	return ""
}

func succeeded(o lab.Operation) bool { return o.Outcome == linearizability.OutcomeOK }

// explainFailed returns a sentence that explains why the given operations failed.
func (r *run) explainFailed(operations []lab.Operation) string {
	if r.cluster.Step == nil {
		// Explain an operation from the middle of the run. The earliest operations may have started
		// before the service was ready, and the latest had no time to complete.
		return r.ExplainUnanswered(operations[len(operations)/2])
	}
	if len(r.failedAttempts) == 0 {
		return "None of the steps returned."
	}
	return "Last error: " + r.failedAttempts[len(r.failedAttempts)-1].err
}
