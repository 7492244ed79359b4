package mqjudge

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"quorumlab/linearizability"
)

// Porcupine tries each order of concurrent publishes, so it can't check the whole history of a busy queue.
// It checks windows instead. A window has all operations on a few messages of one queue, some receives that
// found the queue empty, and some receives without an answer.
//
// Each window of a linearizable history is linearizable, for the models Queue and LeasedQueue. Take an order
// that explains the whole history, and strike out the operations on all other messages, including the
// unanswered receives that took one of those or nothing. What remains respects real time. After each operation,
// the queue is the original one without the other messages, so each answer stays right:
//
//  1. An enqueue, an acknowledgement and the end of a lease depend only on their own message.
//  2. A receive took the oldest ready message. That is still the oldest among fewer messages.
//  3. A receive that found no ready message finds none among fewer. It changes nothing, so it may be left out.
//  4. A message can be received once for each enqueue, and once for each end of a lease. That limits the number
//     of unanswered receives that remain. They are interchangeable and never return, so the earliest ones of
//     the history can stand in for them.
//
// The argument fails for a log, whose offsets count all records, so a log has no windows. It would also fail
// for a model with a length limit or priorities. Ours have neither; see queueHistory.
//
// The converse is false: a contradiction may need distant messages, and two windows may use the same
// unanswered receive. So the fast checker still sees the whole history.

// windowSize is the number of messages in a window. Neighbouring windows share half of them.
const windowSize = 4

// windows yields the windows of each queue in a history.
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

// queueOperations is the history of one queue. Each list is in the order of the calls.
type queueOperations struct {
	messages          []linearizability.History
	empty, unanswered linearizability.History // receives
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

// messageOf returns the message that an operation names in its input or its answer.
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

// window returns the window of some messages. Of the empty receives, it has those that are most likely wrong:
// the first one after each time that a message became ready.
func (q *queueOperations) window(messages []linearizability.History) linearizability.History {
	h := slices.Concat(messages...)
	var empty []int
	unseen := 0 // the most deliveries that no client can have seen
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
