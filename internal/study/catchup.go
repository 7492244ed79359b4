package study

import "quorumlab/internal/text/digits"

// Reasons why a data point has no catch-up time.
const (
	noReturn       = "no server returned"
	noAppliedIndex = "no applied index"
)

// catchUp returns the longest time that a server took to catch up after an absence.
func (r *run) catchUp() reading {
	switch {
	case !r.catchUps.HasReturn():
		return withheldReading(noReturn)
	case !r.catchUps.HasApplied() && r.Served.Completed(r.Served.Window) > 0:
		return withheldReading(noAppliedIndex)
	}
	longest, atLeast := r.catchUps.Longest()
	return reading{value: digits.Milliseconds(longest), atLeast: atLeast}
}

// catchUpWarnings explains how to obtain a catch-up time where the study has none.
func (t *Table) catchUpWarnings() (all []warning) {
	add := func(reason, brief, remedy string) {
		if affected := t.inEstimates(func(_ Measure, e Estimate) bool { return e.missing == reason }); affected != nil {
			all = append(all, warning{brief: brief, text: brief + " " + remedy, affects: affected})
		}
	}
	add(noReturn, "There is no catch-up time unless a server returns from a crash, pause or network partition.",
		"Add a fault that ends before the clients stop, such as "+t.plan.study.howToSet("faults=crash,start=1s,end=2s,target=follower")+".")
	add(noAppliedIndex, "There is no catch-up time unless the servers report the entries that they apply.",
		"Implement node.StatusReporter, and set the Applied field of node.Status.")
	return all
}
