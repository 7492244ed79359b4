package check

import (
	"iter"
	"maps"
	"regexp"
	"slices"

	"quorumlab/internal/history/historyfile"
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

// checkOldQueueRun checks a queue history written before release 0.5. It reports a violation only
// if the omitted operations cannot explain it.
func (j *job) checkOldQueueRun(r *Result, read *histories.File, objects *historyfile.Objects) error {
	report, err := j.check(withExpiries(read.History))
	if err != nil {
		return err
	}
	if report.Verdict == linearizability.VerdictOK {
		if j.model == leasedQueueModel {
			r.Notes = append(r.Notes, "Releases before 0.5 did not record lease expiries, so the check assumes that a lease may have expired at any time.")
		}
		return r.setReport(report, linearizability.Explanation{})
	}
	for _, part := range j.completeParts(read.History) {
		if j.verdict(part) == linearizability.VerdictViolation {
			return j.checkOrder(r, &histories.File{History: part, Names: read.Names}, objects)
		}
	}
	r.setVerdict(linearizability.VerdictUnknown, "this history was written by a release before 0.5, which omitted operations that the check needs",
		"The file omits receives without a response, lease expiries and dead-letter arrivals.\n"+
			"Regenerate it with run --out.\n")
	return nil
}

// withExpiries returns a copy of h in which the lease on each redelivered message may expire at any
// time. It treats rejected settlements as failed, because the model does not track which client
// holds a lease.
func withExpiries(h linearizability.History) linearizability.History {
	h = slices.Clone(h)
	client := 0
	for _, op := range h {
		client = max(client, op.Client)
	}
	var expiries linearizability.History
	received := make(map[linearizability.Message]int64) // call time of each message's most recent receive
	for i, op := range h {
		if op.Output == false {
			h[i].Outcome, h[i].Output = linearizability.OutcomeFailed, nil
		}
		if op.Input != (linearizability.Receive{}) {
			continue
		}
		message := linearizability.Message{Key: op.Key, Value: messageOf(op)}
		if call, redelivered := received[message]; redelivered {
			client++
			expiries = append(expiries, linearizability.Operation{
				Client: client, Key: op.Key, Input: linearizability.Expire{Value: message.Value},
				Call: call, Outcome: linearizability.OutcomeUnknown,
			})
		}
		received[message] = op.Call
	}
	return append(h, expiries...)
}

// completeParts returns subhistories of h that must be linearizable in any correct run. For a
// leased queue, each subhistory covers a single message, because an omitted receive can change the
// delivery order.
func (j *job) completeParts(h linearizability.History) (parts []linearizability.History) {
	byMessage := make(map[string]linearizability.History)
	for _, op := range h {
		byMessage[messageOf(op)] = append(byMessage[messageOf(op)], op)
	}
	for _, message := range slices.Sorted(maps.Keys(byMessage)) {
		if part := withoutCopies(byMessage[message]); slices.ContainsFunc(part, isDelivery) {
			parts = append(parts, withExpiries(part))
		}
	}
	if j.model == queueModel {
		return []linearizability.History{slices.Concat(parts...)}
	}
	return parts
}

// withoutCopies filters the operations on one message, keeping only those on the queue to which it
// was published. It returns nil if the message may have been enqueued more than once.
func withoutCopies(h linearizability.History) linearizability.History {
	var queues []string
	for _, op := range h {
		if _, enqueues := op.Input.(linearizability.Enqueue); enqueues && op.Outcome != linearizability.OutcomeFailed {
			queues = append(queues, op.Key)
		}
	}
	switch len(queues) {
	case 0:
		return h
	case 1:
		return slices.DeleteFunc(h, func(op linearizability.Operation) bool { return op.Key != queues[0] })
	}
	return nil
}

func isDelivery(op linearizability.Operation) bool {
	return op.Input == linearizability.Receive{} || op.Input == linearizability.Dequeue{}
}
