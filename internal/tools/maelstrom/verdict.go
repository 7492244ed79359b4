package maelstrom

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/workload"
)

// finding is a violation found in a run, together with its evidence.
type finding struct {
	workload.Violation
	// stricter explains why Maelstrom might pass the run despite this violation. It is empty if
	// Maelstrom enforces the same rule.
	stricter  string
	witnesses []*call       // operations that demonstrate the violation
	listing   string        // formatted witnesses, which are also the suffix of Detail
	focus     time.Duration // time to show in the diagram; zero means Violation.At
}

// Names of the invariants other than each workload's main guarantee and the node invariants in
// node.go.
const (
	wellFormedReply = "Well-Formed Reply"
	answersRequests = "Requests Succeed"
	available       = "Availability"
	newKeysAreNull  = "New Keys Are Null"
	commitsAreReal  = "Committed Offsets Were Committed"
	commitsSucceed  = "Commits Succeed"
)

// Check runs every check, even after one fails, so that one violation does not hide others.
func (d *driver) Check(end workload.End) workload.Findings {
	found := workload.Findings{Operations: d.recorder.Operations()}
	if end.Failed {
		return found
	}
	if len(d.calls) == 0 {
		d.undecided = "The clients performed no operations, so nothing was checked. Increase --rate or --time-limit."
		return found
	}
	d.events()
	d.checkHistory()
	d.add(d.wrong)
	d.add(d.checkCommittedOffsets())
	d.add(d.logs.rejectedCommit)
	// A shrunk run has so few requests that they may all fail. That must not mask the violation for
	// which the run was shrunk.
	if !d.isShrunk() || len(d.findings) == 0 {
		d.add(cmp.Or(d.checkRequests(end.Faults), d.checkAvailability(end.Faults)))
	}
	d.warn(end.Faults)

	// List first the violations that Maelstrom would also report.
	slices.SortStableFunc(d.findings, func(a, b *finding) int { return min(len(a.stricter), 1) - min(len(b.stricter), 1) })
	for _, f := range d.findings {
		found.Violations = append(found.Violations, f.Violation)
	}
	found.Complete = d.undecided == ""
	return found
}

func (d *driver) add(f *finding) {
	if f != nil {
		d.findings = append(d.findings, f)
	}
}

// violation returns the run's main finding, or nil if there are no findings.
func (d *driver) violation() *finding {
	if len(d.findings) == 0 {
		return nil
	}
	return d.findings[0]
}

// show appends the operations that demonstrate the violation to f's details, and sets f's time to
// the end of the last of them.
func (f *finding) show(witnesses ...*call) *finding {
	f.witnesses = witnesses
	if len(witnesses) > 0 {
		f.listing = "\nThese operations in history.jsonl demonstrate the violation:"
	}
	for i, c := range witnesses {
		f.At = max(f.At, c.recorded.Ended)
		if i < maxShownEvents {
			f.listing += "\n  " + c.String()
		}
	}
	f.Detail += f.listing
	return f
}
