package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/linearizability"
	"quorumlab/node"
)

// Judge is a kind of checker.
type Judge string

// The kinds of checkers.
const (
	Inside   Judge = "inside"   // the invariants of the protocol
	Outside  Judge = "outside"  // what clients saw
	Live     Judge = "live"     // whether service resumes after the faults
	Expected Judge = "expected" // the user's own expectations
)

// Class is the kind of a failure: which checker found it, and the invariant that is broken. Runs
// that fail in the same class probably show the same bug.
type Class struct {
	Judge     Judge  `json:"judge"`
	Invariant string `json:"invariant"`
}

func (c Class) String() string {
	if c.Judge == "" {
		return "none"
	}
	return fmt.Sprintf("%s: %s", c.Judge, c.Invariant)
}

// classOf returns the class of a failure. Malformed answers count as found from outside, because
// clients see them. So does what servers reveal of themselves.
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

// validate returns an error for classes that no checker reports.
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

// checkHistory checks that the clients' history is linearizable.
func (r *Result) checkHistory() {
	verdict := r.checkLinearizability()
	if r.Violation == "" {
		r.Verdict = verdict
	}
}

// checkLinearizability returns the verdict on the clients' history, and records a violation.
func (r *Result) checkLinearizability() linearizability.Verdict {
	report, err := r.checker().Check(r.plan.Workload.Model, history(r.Operations), historyTimeout)
	if errors.Is(err, linearizability.ErrCertificate) || r.checker().Validate() != nil {
		r.Err = err // not the protocol's fault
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
		r.violate(Class{Judge: Outside, Invariant: "Linearizability"}, fmt.Sprintf("Linearizability: %d operations%s that no order explains", len(report.Core), onKey(report.Key)))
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

// violate records a violation, unless the run may only have been slow.
func (r *Result) violate(class Class, what string) {
	if class.Judge == Live && class.Invariant != endless && r.plan.mayBeSlow {
		r.excuse(slowness{class: class, text: what, until: r.Length})
		return
	}
	r.fail(class, what)
}

// fail records a violation, if it is the first.
func (r *Result) fail(class Class, what string) {
	if r.Violation == "" {
		class.Invariant = visible(class.Invariant)
		r.Verdict = linearizability.VerdictViolation
		r.Violation = visible(what)
		r.Failure = class
	}
}

// recordFailure records the failure that has ended a run, if it is not nil.
func (r *Result) recordFailure(failure error) {
	if failure != nil {
		r.stack = stackOf(failure)
		r.location = r.locate(failure)
		r.violate(classOf(failure), r.describeFailure(failure))
	}
}
