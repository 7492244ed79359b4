package check

import (
	"iter"
	"regexp"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// Before release 0.5, "run --out" wrote incomplete queue histories. They omit lease expiries,
// receives without a response and dead-letter arrivals, and they use the same name for all copies
// of a message. The model may therefore reject the history of a correct run.

// simulatedMessage matches the names of messages sent by simulated publishers.
var simulatedMessage = regexp.MustCompile(`^C\d+-\d+$`)

// isOldQueueRun reports whether h looks like a queue history written before release 0.5. Those
// files have no version number, so we recognise them by their shape: every operation names a queue
// and a simulated message, and clients are numbered from 1 rather than from 0.
func isOldQueueRun(h iter.Seq[linearizability.Operation]) bool {
	found := false
	for op := range h {
		if op.Client < 1 || op.Key == "" || !simulatedMessage.MatchString(messageOf(op)) {
			return false
		}
		found = true
	}
	return found
}

// messageOf returns the message that a queue operation refers to, or "" if there is none.
func messageOf(op linearizability.Operation) string {
	switch in := op.Input.(type) {
	case linearizability.Enqueue:
		return in.Value
	case linearizability.Acknowledge:
		return in.Value
	case linearizability.Expire:
		return in.Value
	case linearizability.Receive, linearizability.Dequeue:
		message, _ := op.Output.(string)
		return message
	}
	return ""
}

// checkOldQueueRun checks a queue history written before release 0.5. If the model rejects the
// history, there is no verdict, because the omitted operations might explain the rejection.
func (j *job) checkOldQueueRun(r *Result, read *histories.File, objects *historyfile.Objects) error {
	if j.verdict(read.History) != linearizability.VerdictViolation {
		return j.checkOrder(r, read, objects)
	}
	r.setVerdict(linearizability.VerdictUnknown, "this history was written by a release before 0.5, which omitted operations that the check needs",
		"The file omits receives without a response, lease expiries and dead-letter arrivals.\n"+
			"Regenerate it with run --out.\n")
	return nil
}
