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

// Before release 0.5, run --out wrote only a part of a queue's history. It left out the ends of leases,
// receives without an answer, and the arrivals of dead letters, and it gave copies of a message one name.
// So the model may reject the file of a correct run.

// simulatedMessage matches the messages of simulated publishers.
var simulatedMessage = regexp.MustCompile(`^C\d+-\d+$`)

// isOldQueueRun reports whether a history has the form of those files, which have no version. Each of
// their operations has a queue and a simulated message. Their first client is 1; in later releases it is 0.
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

// messageOf returns the message of an operation on a queue, or "".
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

// checkOldQueueRun reports a violation only if the missing operations can't explain it.
func (j *job) checkOldQueueRun(r *Result, read *histories.File, objects *historyfile.Objects) error {
	report, err := j.check(withExpiries(read.History))
	if err != nil {
		return err
	}
	if report.Verdict == linearizability.VerdictOK {
		if j.model == leasedQueueModel {
			r.Notes = append(r.Notes, "Releases before 0.5 didn't save the ends of leases, so a lease may have ended at any time.")
		}
		return r.setReport(report, linearizability.Explanation{})
	}
	for _, part := range j.completeParts(read.History) {
		if j.verdict(part) == linearizability.VerdictViolation {
			return j.checkOrder(r, &histories.File{History: part, Names: read.Names}, objects)
		}
	}
	r.setVerdict(linearizability.VerdictUnknown, "a release before 0.5 wrote this history, and left out operations that the check needs",
		"The file lacks receives without an answer, the ends of leases, and the arrivals of dead letters.\n"+
			"Write it again with run --out.\n")
	return nil
}

// withExpiries lets each lease end at any time, if its message is delivered again. It ignores refused
// settlements, because the model doesn't know which client holds a lease.
func withExpiries(h linearizability.History) linearizability.History {
	h = slices.Clone(h)
	client := 0
	for _, op := range h {
		client = max(client, op.Client)
	}
	var expiries linearizability.History
	received := make(map[linearizability.Message]int64) // the call of the last receive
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

// completeParts returns parts of a history that are linearizable in every correct run. With leases,
// each has one message, because a receive without an answer can change the order of deliveries.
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

// withoutCopies returns the operations on a message in the queue to which it was published. It returns
// nothing if the message may have been stored twice.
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
