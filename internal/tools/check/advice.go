package check

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/text/shell"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
	"quorumlab/transactions"
)

// adviceTimeout is the time limit for an additional check whose only purpose is to produce a hint.
const adviceTimeout = 5 * time.Second

// suggestFlag adds a hint to r if a flag would make an invalid history valid. It considers two
// common causes of false violations: a missing initial state, and counter increments that return
// the new value. It adds no hint if failed operations that took effect could also explain the
// violation.
func (j *job) suggestFlag(r *Result, read *histories.File) {
	for _, s := range read.Suggestions(j.model.name) {
		if j.verdict(s.History) != linearizability.VerdictOK {
			continue
		}
		if !j.failuresExplain(read.History) {
			r.Hint = fmt.Sprintf("The history would be valid if %s. If so, add %s", s.If, shell.Line(s.Flag...))
		}
		return
	}
}

// suggestExpiries adds a note to r if a leased-queue history contains a redelivery, but no expire
// operation with an unknown outcome that could account for it.
func suggestExpiries(r *Result, h linearizability.History) {
	received := make(map[[2]any]bool)
	redelivered := false
	for _, op := range h {
		if _, expires := op.Input.(linearizability.Expire); expires && op.Outcome == linearizability.OutcomeUnknown {
			return
		}
		if message := [2]any{op.Key, op.Output}; op.Input == (linearizability.Receive{}) && isCompleted(op) && op.Output != nil {
			redelivered = redelivered || received[message]
			received[message] = true
		}
	}
	if redelivered {
		r.Notes = append(r.Notes, "If leases can expire, the file needs an expire operation with an unknown outcome for each lease. "+
			"Since release 0.5, run --out writes these operations.")
	}
}

// failuresExplain reports whether an invalid history becomes valid if failed operations are allowed
// to have taken effect. That is a common bug, so we must not suggest a flag that would hide it.
func (j *job) failuresExplain(h linearizability.History) bool {
	client := j.initialClient + 1
	h, hasFailures := slices.Clone(h), false
	for i, op := range h {
		if op.Outcome == linearizability.OutcomeFailed {
			h[i] = linearizability.Operation{Client: client + i, Key: op.Key, Input: op.Input, Call: op.Call, Outcome: linearizability.OutcomeUnknown}
			hasFailures = true
		}
	}
	trial := *j
	trial.Timeout = min(j.Timeout, adviceTimeout)
	return hasFailures && trial.verdict(h) == linearizability.VerdictOK
}

// commonLevels lists the most commonly tested isolation levels below strict-serializable, from
// weakest to strongest.
var commonLevels = []string{"read-uncommitted", "read-committed", "snapshot-isolation", "serializable"}

// compareLevels records in r the strongest common isolation level that the history satisfies. This
// is useful because a history file does not state which level the database guarantees.
func (j *job) compareLevels(r *Result, read histories.File, states []histories.Initial) {
	for _, name := range commonLevels {
		level, _ := transactions.ParseLevel(name)
		report, err := j.checkLevel(read, states, level, min(j.Timeout, adviceTimeout))
		if err != nil || report.Verdict != linearizability.VerdictOK {
			break
		}
		r.Weaker = &Weaker{"--consistency " + name, report.Verdict.String()}
		r.advice = fmt.Sprintf("\nThe history is %s. If that is all the database guarantees, add %s\n", qualify(name, report.Unexamined), r.Weaker.Flag)
	}
}

// qualify appends a caveat to the name of a satisfied guarantee if the history left part of that
// guarantee untested.
func qualify(promise, unexamined string) string {
	if unexamined == "" {
		return promise
	}
	return promise + ", " + unexaminedPrefix + unexamined
}

// suggestInitial adds a hint to r if the transactions would be valid with an initial state.
func (j *job) suggestInitial(r *Result, read histories.File, level transactions.Level) {
	states, text := read.UnwrittenValues()
	if len(states) == 0 {
		return
	}
	if report, err := j.checkLevel(read, states, level, j.Timeout); err == nil && report.Verdict == linearizability.VerdictOK {
		r.Hint = fmt.Sprintf("The history would be valid if the store initially held these values. If so, add %s", shell.Line("--initial", text))
	}
}
