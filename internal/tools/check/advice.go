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

// adviceTimeout limits a check that only serves advice.
const adviceTimeout = 5 * time.Second

// suggestFlag adds a hint if the history is correct with an initial state, or with additions
// that return the new value. Both are common reasons for a violation that is none.
func (j *job) suggestFlag(r *Result, read *histories.File) {
	for _, s := range read.Suggestions(j.model.name) {
		if j.verdict(s.History) != linearizability.VerdictOK {
			continue
		}
		if !j.failuresExplain(read.History) {
			r.Hint = fmt.Sprintf("It would be correct if %s. In that case, add %s", s.If, shell.Line(s.Flag...))
		}
		return
	}
}

// suggestExpiries adds a note if the history of a leased queue has a redelivery, but no lease that may have run out.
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
		r.Notes = append(r.Notes, "If leases can run out, the file needs an expire with an unknown outcome for each of them. "+
			"run --out writes those since release 0.5.")
	}
}

// failuresExplain reports whether a violation is correct if failed operations may have taken
// effect. That is a common bug, which a flag must not hide.
func (j *job) failuresExplain(h linearizability.History) bool {
	client := 0
	for _, op := range h {
		client = max(client, op.Client+1)
	}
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

// commonLevels are the levels below strict-serializable that tests choose most, from the weakest on.
var commonLevels = []string{"read-uncommitted", "read-committed", "snapshot-isolation", "serializable"}

// compareLevels says which weaker level holds, because a file doesn't show which one was promised.
func (j *job) compareLevels(r *Result, read histories.File, states []histories.Initial) {
	for _, name := range commonLevels {
		level, _ := transactions.ParseLevel(name)
		report, err := j.checkLevel(read, states, level, min(j.Timeout, adviceTimeout))
		if err != nil || report.Verdict != linearizability.VerdictOK {
			break
		}
		r.Weaker = &Weaker{"--consistency " + name, report.Verdict.String()}
		r.advice = fmt.Sprintf("\nThe history is %s. If that is all that the database promises, add %s\n", qualify(name, report.Unexamined), r.Weaker.Flag)
	}
}

// qualify adds to a promise that holds what the history leaves open.
func qualify(promise, unexamined string) string {
	if unexamined == "" {
		return promise
	}
	return promise + ", " + unexaminedPrefix + unexamined
}

// suggestInitial adds a hint if transactions are correct with an initial state.
func (j *job) suggestInitial(r *Result, read histories.File, level transactions.Level) {
	states, text := read.UnwrittenValues()
	if len(states) == 0 {
		return
	}
	if report, err := j.checkLevel(read, states, level, j.Timeout); err == nil && report.Verdict == linearizability.VerdictOK {
		r.Hint = fmt.Sprintf("It would be correct if the store held these values before. In that case, add %s", shell.Line("--initial", text))
	}
}
