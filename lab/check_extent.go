package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// checkExtent records how much of a run each checker accepted. A verdict names only one violation, and
// most checkers stop at their first, so the verdict does not reveal which other properties held. The zero
// value claims nothing.
type checkExtent struct {
	// invariantsUntil is the time before which every handler call passed all the invariants.
	invariantsUntil time.Duration
	stopped         bool // whether a violation ended the run
	// reorderedAt is the time at which two replicas of a leaderless protocol first applied commands in
	// different orders, or nil if they never did.
	reorderedAt *time.Duration

	isJudged        bool // whether the run has finished, and its history was offered to the checkers
	historyAccepted bool // whether the history is linearizable, or satisfies all of a driver's guarantees
	clientsFinished bool // whether a driver's clients finished their work

	rejected *rejectedHistory // nil unless the history of the default clients is not linearizable
	found    []foundViolation // includes the violations that the verdict does not report
	followUp *Result          // the follow-up run whose violation a Tape has adopted, or nil
}

// foundViolation is a violation as its checker worded it.
type foundViolation struct {
	class Class
	text  string
	at    time.Duration
	// isOnset reports whether the checker accepted the run before at. Otherwise, the checker examined
	// the run as a whole, and the property may have been violated earlier.
	isOnset bool
}

// rejectedHistory is a history that is not linearizable.
type rejectedHistory struct {
	model   linearizability.Model
	history linearizability.History
	report  linearizability.Report
}

// prefixTimeout limits the real time spent on each prefix of a rejected history.
const prefixTimeout = 5 * time.Second

// firstViolation searches for the shortest prefix of the history that is not linearizable. Every prefix
// that ends before the logical time from is linearizable. The report describes the prefix that ends at the
// logical time until, which is later than from only if the checker gave up on a prefix.
//
// A binary search is sufficient, because every prefix of a linearizable history is linearizable.
func (h *rejectedHistory) firstViolation() (from, until int64, report linearizability.Report) {
	var returns []int64
	for _, o := range h.history {
		if o.Outcome != linearizability.OutcomeUnknown {
			returns = append(returns, o.Return)
		}
	}
	slices.Sort(returns)
	low, high := 0, len(returns)-1
	report = h.report
	for low < high {
		middle := (low + high) / 2
		checked, err := linearizability.Check(h.model.WithBriefSearch(), historyUntil(h.history, returns[middle]), prefixTimeout)
		if err != nil || checked.Verdict == linearizability.VerdictUnknown {
			break
		}
		if checked.Verdict == linearizability.VerdictOK {
			low = middle + 1
		} else {
			high, report = middle, checked
		}
	}
	return returns[low], returns[high], report
}

// historyUntil returns the history as the clients knew it at a logical time.
func historyUntil(h linearizability.History, end int64) (prefix linearizability.History) {
	for _, o := range h {
		if o.Call > end {
			continue
		}
		if o.Outcome != linearizability.OutcomeUnknown && o.Return > end {
			o.Outcome, o.Output, o.Return = linearizability.OutcomeUnknown, nil, 0
		}
		prefix = append(prefix, o)
	}
	return prefix
}

// add records a violation, unless there already is one of the same class.
func (e *checkExtent) add(v foundViolation) {
	if !slices.ContainsFunc(e.found, func(known foundViolation) bool { return known.class == v.class }) {
		e.found = append(e.found, v)
	}
}

// addInvariant records a violation that a checker detected as it occurred. That checker skips its other
// invariants in the same call, and may be unsound afterwards.
func (e *checkExtent) addInvariant(class Class, text string, at time.Duration) {
	e.add(foundViolation{class: class, text: text, at: at, isOnset: true})
	e.invariantsUntil = min(e.invariantsUntil, at)
}

// addToHistory records a violation that a checker found in the whole history. If at is zero, the violation
// is dated to the end of the run.
func (r *Result) addToHistory(class Class, text string, at time.Duration) {
	r.extent.add(foundViolation{class: class, text: text, at: cmp.Or(at, r.Length)})
}

// evades reports whether the run may have violated the named invariant where its checker does not look.
func (r *Result) evades(name string) bool {
	// A run can pass although a checker returned early, with a violation that the scenario disregards.
	wasInterrupted := r.Violation == "" && r.extent.isJudged && r.extent.invariantsUntil <= r.Length
	if wasInterrupted && !r.isCheckedInHistory(name) {
		return true
	}
	if name == termsInvariant {
		return firstDataLoss(r) != runrecord.Throughout
	}
	if slices.Contains(diskInvariants, name) {
		return firstDiskFault(r) != runrecord.Throughout
	}
	if slices.Contains(orderInvariants, name) {
		return firstReordering(r) != runrecord.Throughout
	}
	return bypassesInvariant(r.planned().Settings, name)
}

// isCheckedInHistory reports whether the named property is checked once, against the clients' history.
func (r *Result) isCheckedInHistory(name string) bool {
	return name == appliedOnce || slices.ContainsFunc(r.planned().historyInvariants(), func(i node.Invariant) bool { return i.Name == name })
}

// termsInvariant is checked only between restarts, because a crash may lose a term that was not yet synced.
const termsInvariant = "Terms Never Go Down"

// firstDataLoss returns when a fault first destroyed synced data, or runrecord.Throughout if none did.
func firstDataLoss(r *Result) time.Duration {
	first := runrecord.Throughout
	for _, h := range r.injected.hits {
		if h.DataLostAt > 0 {
			first = min(first, h.DataLostAt)
		}
	}
	return first
}

// diskInvariants lists the built-in invariants that a disk violates by losing data. Their checkers see
// a loss only when the server restarts, and excuse it while the server repairs its disk.
var diskInvariants = []string{
	"Committed Entries Are on a Majority", "Match Index Is What the Peer Stores", "Match Index Never Goes Down",
	"Acceptance Stands", "Promise Never Goes Down",
}

// firstDiskFault returns the start of the first fault that wiped or corrupted a disk, or falsely reported
// a sync. It returns runrecord.Throughout if there was no such fault.
func firstDiskFault(r *Result) time.Duration {
	first := runrecord.Throughout
	for _, h := range r.injected.hits {
		t := sim.TraitsOf(h.Fault)
		losesData := t.Wipes || t.Damages || t.Lies
		if losesData && len(h.Machines) > 0 {
			start, _ := h.Fault.Window()
			first = min(first, start)
		}
	}
	return first
}

// orderInvariants lists the invariants that are checked only while all replicas apply commands in the
// same order.
var orderInvariants = []string{StateEquality, RightAnswer}

// firstReordering returns when the checker of the orderInvariants stopped, or runrecord.Throughout if the
// replicas kept to one order.
func firstReordering(r *Result) time.Duration {
	if r.extent.reorderedAt == nil {
		return runrecord.Throughout
	}
	return *r.extent.reorderedAt
}
