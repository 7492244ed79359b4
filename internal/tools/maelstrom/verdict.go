package maelstrom

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/workload"
)

// finding is a rule that the nodes have broken.
type finding struct {
	workload.Violation
	// stricter says why Maelstrom may pass the nodes all the same. It is empty if Maelstrom has the rule.
	stricter  string
	witnesses []*call       // the operations that show it
	listing   string        // of the witnesses, at the end of Detail
	focus     time.Duration // of the messages that show it; zero means Violation.At
}

// The invariants besides the promise of each workload, and those of node.go.
const (
	wellFormedReply = "Well-Formed Reply"
	answersRequests = "Requests Succeed"
	available       = "Availability"
	newKeysAreNull  = "New Keys Are Null"
	commitsAreReal  = "Committed Offsets Were Committed"
	commitsSucceed  = "Commits Succeed"
)

// Check runs all checks, so that one violation doesn't hide the others.
func (d *driver) Check(end workload.End) workload.Findings {
	found := workload.Findings{Operations: d.recorder.Operations()}
	if end.Failed {
		return found
	}
	if len(d.calls) == 0 {
		d.undecided = "No client made an operation, so nothing was checked. Raise --rate or --time-limit."
		return found
	}
	d.events()
	d.checkHistory()
	d.add(d.wrong)
	d.add(d.checkCommittedOffsets())
	d.add(d.logs.rejectedCommit)
	// The few requests of a shrunk run may all fail, and that must not displace what it was shrunk for.
	if !d.isShrunk() || len(d.findings) == 0 {
		d.add(cmp.Or(d.checkRequests(end.Faults), d.checkAvailability(end.Faults)))
	}
	d.warn(end.Faults)

	// What Maelstrom reports too comes first.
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

// violation returns the finding that the run reports, or nil.
func (d *driver) violation() *finding {
	if len(d.findings) == 0 {
		return nil
	}
	return d.findings[0]
}

// show ends a finding with the operations that show it, and sets its time.
func (f *finding) show(witnesses ...*call) *finding {
	f.witnesses = witnesses
	if len(witnesses) > 0 {
		f.listing = "\nThese operations of history.jsonl show it:"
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
