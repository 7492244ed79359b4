package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// Judge identifies the kind of check that found a violation.
type Judge string

// The kinds of check.
const (
	Inside   Judge = "inside"   // invariant check: the servers' internal state is consistent
	Outside  Judge = "outside"  // history check: the responses that clients observe are correct
	Live     Judge = "live"     // liveness check: the service recovers after the faults end
	Expected Judge = "expected" // the scenario's user-defined expectations
)

// label returns the display name of the check. Unknown values, such as the test names that the
// planted-bug tool stores in a Judge, are returned unchanged.
func (j Judge) label() string {
	switch j {
	case Inside:
		return "invariant check"
	case Outside:
		return "history check"
	case Live:
		return "liveness check"
	case Expected:
		return "expectation"
	}
	return string(j)
}

// Class identifies a kind of failure by the check that found it and the invariant that was
// violated. Runs that fail with the same class probably expose the same bug.
type Class struct {
	Judge     Judge  `json:"judge"`
	Invariant string `json:"invariant"`
}

// String describes the class for display, such as "history check: Linearizability". Programs should
// compare the fields instead, because the wording may change.
func (c Class) String() string {
	if c.Judge == "" {
		return "none"
	}
	return c.Judge.label() + ": " + c.invariantLabel()
}

// invariantLabel returns the display name of the violated invariant or expectation.
func (c Class) invariantLabel() string {
	if c.Judge == Expected {
		return evidence.ExpectationLabel(c.Invariant)
	}
	return c.Invariant
}

// classOf returns the class of a failure. Malformed responses are classified as Outside because
// clients observe them, and so are violations found in the status that servers report.
func classOf(failure error) Class {
	c := Class{Inside, "panic"}
	if v, ok := errors.AsType[*node.Violation](failure); ok {
		c.Invariant = v.Invariant
	}
	switch c.Invariant {
	case wellFormedResponse, ReplicasAgree, OneLeaderPerTerm, DamageHasACause:
		c.Judge = Outside
	case endless:
		c.Judge = Live
	}
	return c
}

const (
	wellFormedResponse = "Well-Formed Answer"
	endless            = "Messages Without End"
)

// validate returns an error if c has an unknown Judge or an empty Invariant.
func (c Class) validate() error {
	judges := []Judge{Inside, Outside, Live, Expected}
	if !slices.Contains(judges, c.Judge) {
		return fmt.Errorf("judge: %q is not one of inside, outside, live, expected", c.Judge)
	}
	if strings.TrimSpace(c.Invariant) == "" {
		return errors.New("invariant: missing")
	}
	return nil
}

// checkHistory checks that the client history is linearizable, and sets the verdict unless the run
// already has a violation.
func (r *Result) checkHistory() {
	verdict := r.checkLinearizability()
	if r.Violation == "" {
		r.Verdict = verdict
	}
}

// checkLinearizability checks the client history, records any violation in r, and returns the
// verdict.
func (r *Result) checkLinearizability() linearizability.Verdict {
	report, err := r.checker().Check(r.plan.Workload.Model, history(r.Operations), historyTimeout)
	if errors.Is(err, linearizability.ErrCertificate) || r.checker().Validate() != nil {
		r.Err = err // a problem with the checker, not the protocol
		return linearizability.VerdictUnknown
	}
	if err != nil {
		r.violate(Class{Judge: Outside, Invariant: "History"}, fmt.Sprintf("History: %v", err))
		return linearizability.VerdictViolation
	}
	r.Report = report
	r.Report.Names = machinesOf(r.Operations)
	if report.Verdict == linearizability.VerdictViolation {
		r.Report.Times = timesOf(r.Operations)
		text := fmt.Sprintf("Linearizability: no valid order exists for %s%s",
			names.Count(len(report.Core), "operation"), onKey(report.Key))
		r.violate(Class{Judge: Outside, Invariant: "Linearizability"}, text)
	}
	answered := 0
	for i := range r.Operations {
		answered += oneIf(isCompleted(&r.Operations[i]))
	}
	r.recordChecker(report, answered)
	return report.Verdict
}

func onKey(key string) string {
	if key == "" {
		return ""
	}
	return fmt.Sprintf(" on key %q", key)
}

// violate records a violation. If it is a liveness violation in a cluster that may merely be slow,
// violate records a missed deadline instead.
func (r *Result) violate(class Class, what string) {
	if class.Judge == Live && class.Invariant != endless && r.plan.mayBeSlow {
		r.excuse(slowness{class: class, text: what, until: r.Length})
		return
	}
	r.fail(class, what)
}

// fail records a violation, unless the result already has one.
func (r *Result) fail(class Class, what string) {
	if r.Violation == "" {
		class.Invariant = visible(class.Invariant)
		r.Verdict = linearizability.VerdictViolation
		r.Violation = visible(what)
		r.Failure = class
	}
}

// recordFailure records the error that ended the run as a violation. It does nothing if failure is
// nil.
func (r *Result) recordFailure(failure error) {
	if failure != nil {
		r.stack = stackOf(failure)
		r.location = r.locate(failure)
		r.violate(classOf(failure), r.describeFailure(failure))
	}
}
