package mqjudge

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"quorumlab/linearizability"
)

// Porcupine tries every ordering of concurrent publishes, so it cannot check the whole history of a
// busy queue. It checks windows instead. A window contains all operations on a few messages in one
// queue, together with some of the receives that found the queue empty or had no response.
//
// For the Queue and LeasedQueue models, every window of a linearizable history is itself
// linearizable. To see this, take a linearization of the whole history and delete the operations on
// all other messages, including any pending receives that took another message or no message. The
// remaining order still respects real time. After each operation, the queue's state is the original
// state minus the other messages, so every response remains valid:
//
//  1. An enqueue, acknowledgement or lease expiry depends only on its own message.
//  2. A receive took the oldest ready message, which is still the oldest when others are removed.
//  3. An empty receive is still empty when messages are removed. It changes no state, so it may
//     also be omitted.
//  4. A message can be received once per enqueue and once per lease expiry, which bounds the number
//     of pending receives that remain. Pending receives are interchangeable and never return, so
//     the earliest ones in the history can substitute for them.
//
// This argument does not hold for logs, because an offset depends on all earlier records, so logs
// are not split into windows. It would also fail for a model with a length limit or priorities, but
// our models have neither; see queueHistory.
//
// The converse is false: a violation may involve messages in different windows, and two windows may
// rely on the same pending receive. The fast checker therefore still checks the whole history.

// windowSize is the maximum number of messages in each subset (window) of a history that Porcupine
// cross-checks. Adjacent windows overlap by half.
const windowSize = 4

// windows splits each queue's history into overlapping subsets that contain the operations on at
// most size messages, and yields each subset.
func windows(h linearizability.History, size int) iter.Seq[linearizability.History] {
	return func(yield func(linearizability.History) bool) {
		for _, q := range splitByMessage(h) {
			for first, end := 0, 0; end < len(q.messages); first += max(1, size/2) {
				end = min(first+size, len(q.messages))
				if !yield(q.window(q.messages[first:end])) {
					return
				}
			}
		}
	}
}

// queueOperations is the history of one queue, grouped by message. Messages are sorted by the
// invocation time of their first operation. Only the empty and unanswered receives are in
// invocation order.
type queueOperations struct {
	messages          []linearizability.History
	empty, unanswered linearizability.History // receives that returned no message or had no response
}

func splitByMessage(h linearizability.History) (queues []*queueOperations) {
	byKey := make(map[string]*queueOperations)
	places := make(map[queueValue]int)
	for _, op := range h {
		q := byKey[op.Key]
		if q == nil {
			q = new(queueOperations)
			byKey[op.Key] = q
			queues = append(queues, q)
		}
		switch value, named := messageOf(op); {
		case op.Outcome == linearizability.OutcomeFailed:
		case named:
			place, known := places[queueValue{op.Key, value}]
			if !known {
				place = len(q.messages)
				places[queueValue{op.Key, value}] = place
				q.messages = append(q.messages, nil)
			}
			q.messages[place] = append(q.messages[place], op)
		case op.Outcome == linearizability.OutcomeOK:
			q.empty = append(q.empty, op)
		default:
			q.unanswered = append(q.unanswered, op)
		}
	}
	for _, q := range queues {
		slices.SortStableFunc(q.messages, func(a, b linearizability.History) int { return compareCalls(a[0], b[0]) })
		slices.SortStableFunc(q.empty, compareCalls)
		slices.SortStableFunc(q.unanswered, compareCalls)
	}
	return queues
}

func compareCalls(a, b linearizability.Operation) int { return cmp.Compare(a.Call, b.Call) }

// messageOf returns the body of the message that appears in op's input or output, if any.
func messageOf(op linearizability.Operation) (value string, named bool) {
	switch in := op.Input.(type) {
	case linearizability.Enqueue:
		return in.Value, true
	case linearizability.Acknowledge:
		return in.Value, true
	case linearizability.Expire:
		return in.Value, true
	}
	value, named = op.Output.(string)
	return value, named && op.Outcome == linearizability.OutcomeOK
}

// window returns a small history that contains the operations on the given messages. Of the
// receives that found the queue empty, it includes only those most likely to reveal a violation:
// the first after each time that a message became ready.
func (q *queueOperations) window(messages []linearizability.History) linearizability.History {
	h := slices.Concat(messages...)
	var empty []int
	unseen := 0 // upper bound on the deliveries that no client observed
	for _, op := range h {
		switch op.Input.(type) {
		case linearizability.Enqueue, linearizability.Expire:
			unseen++
			next := sort.Search(len(q.empty), func(i int) bool { return q.empty[i].Call > op.Return })
			if op.Outcome == linearizability.OutcomeOK && next < len(q.empty) && !slices.Contains(empty, next) {
				empty = append(empty, next)
			}
		case linearizability.Receive, linearizability.Dequeue:
			unseen--
		}
	}
	for _, i := range empty {
		h = append(h, q.empty[i])
	}
	return append(h, q.unanswered[:min(max(unseen, 0), len(q.unanswered))]...)
}
