package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// TotalQueue is the result of [CheckTotalQueue], which accounts for every value in a queue
// regardless of order, like Jepsen's total-queue checker. The check is weaker than linearizability
// in general, but it also detects messages that a linearizable history loses to dequeues with
// unknown outcomes.
//
// The result is meaningful only if the queue was drained at the end of the history. As in Jepsen,
// the lists are multisets, so a value that was lost twice appears twice. Equal values under
// different keys are distinct.
type TotalQueue struct {
	// Attempted counts the enqueues that did not definitely fail, Acknowledged counts the
	// successful enqueues, and Dequeued counts the dequeues that returned a value.
	Attempted, Acknowledged, Dequeued int
	// Lost lists the values that were acknowledged but never dequeued.
	Lost []Message
	// Unexpected lists the values that were dequeued, although they were never enqueued or all of
	// their enqueues definitely failed.
	Unexpected []Message
	// Duplicated lists the values that were dequeued more often than they were enqueued, with one
	// entry per extra dequeue.
	Duplicated []Message
	// Recovered lists the values that were dequeued although their enqueue had an unknown outcome.
	// Recovered values are not a violation.
	Recovered []Message
}

// Message identifies a queue value. Key names the queue that holds it.
type Message struct{ Key, Value string }

// String returns the quoted value, prefixed with the key if the key is non-empty.
func (m Message) String() string {
	if m.Key == "" {
		return fmt.Sprintf("%q", m.Value)
	}
	return fmt.Sprintf("%s/%q", m.Key, m.Value)
}

// CheckTotalQueue accounts for every value in a [Queue] or [LeasedQueue] history, in linear time
// and space. For a leased queue, each delivery counts as a dequeue, because an at-most-once queue
// must not redeliver a message when its lease expires. Like [Check], CheckTotalQueue returns an
// error if the history is invalid.
func CheckTotalQueue(h History) (TotalQueue, error) {
	if err := h.validate(); err != nil {
		return TotalQueue{}, err
	}
	if err := acceptedAsQueue(h); err != nil {
		return TotalQueue{}, err
	}
	var total TotalQueue
	for m, a := range total.count(h) {
		list := func(messages *[]Message, times int) {
			*messages = append(*messages, slices.Repeat([]Message{m}, max(0, times))...)
		}
		if a.attempted == 0 {
			list(&total.Unexpected, a.dequeued)
		} else {
			list(&total.Duplicated, a.dequeued-a.attempted)
		}
		list(&total.Lost, a.acknowledged-a.dequeued)
		list(&total.Recovered, min(a.dequeued, a.attempted)-a.acknowledged)
	}
	for _, messages := range [][]Message{total.Lost, total.Unexpected, total.Duplicated, total.Recovered} {
		slices.SortFunc(messages, compareMessages)
	}
	return total, nil
}

// account counts the enqueues and dequeues of one value.
type account struct{ attempted, acknowledged, dequeued int }

// count adds the operations in h to t's totals, and returns the counts for each value.
func (t *TotalQueue) count(h History) map[Message]account {
	accounts := make(map[Message]account)
	for _, op := range h {
		if op.Outcome == OutcomeFailed {
			continue
		}
		switch in := op.Input.(type) {
		case Enqueue:
			m := Message{op.Key, in.Value}
			a := accounts[m]
			a.attempted++
			t.Attempted++
			if op.Outcome == OutcomeOK {
				a.acknowledged++
				t.Acknowledged++
			}
			accounts[m] = a
		case Dequeue, Receive:
			value, isValue := op.Output.(string)
			if op.Outcome != OutcomeOK || !isValue {
				continue
			}
			m := Message{op.Key, value}
			a := accounts[m]
			a.dequeued++
			t.Dequeued++
			accounts[m] = a
		}
	}
	return accounts
}

func compareMessages(a, b Message) int {
	return cmp.Or(strings.Compare(a.Key, b.Key), strings.Compare(a.Value, b.Value))
}

// acceptedAsQueue returns an error unless h is a history of either a Queue or a LeasedQueue.
func acceptedAsQueue(h History) error {
	if slices.ContainsFunc(h, func(op Operation) bool { _, leased := op.Input.(Receive); return leased }) {
		return LeasedQueue().acceptsAll(h)
	}
	return Queue().acceptsAll(h)
}

// AtLeastOnce reports whether no values were lost or unexpected.
func (t TotalQueue) AtLeastOnce() bool { return len(t.Lost) == 0 && len(t.Unexpected) == 0 }

// AtMostOnce reports whether no values were duplicated.
func (t TotalQueue) AtMostOnce() bool { return len(t.Duplicated) == 0 }

// ExactlyOnce reports whether both AtLeastOnce and AtMostOnce are true.
func (t TotalQueue) ExactlyOnce() bool { return t.AtLeastOnce() && t.AtMostOnce() }

// Delivery is the delivery guarantee that a queue provides.
type Delivery uint8

const (
	// DeliverAtLeastOnce requires that no values are lost or unexpected.
	DeliverAtLeastOnce Delivery = iota
	// DeliverAtMostOnce requires that no values are duplicated.
	DeliverAtMostOnce
	// DeliverExactlyOnce requires that no values are lost, unexpected or duplicated.
	DeliverExactlyOnce
)

// String returns the guarantee's conventional name, such as "at-least-once".
func (d Delivery) String() string {
	switch d {
	case DeliverAtLeastOnce:
		return "at-least-once"
	case DeliverAtMostOnce:
		return "at-most-once"
	case DeliverExactlyOnce:
		return "exactly-once"
	}
	return fmt.Sprintf("Delivery(%d)", uint8(d))
}

// Keeps returns VerdictOK if the queue satisfied the given delivery guarantee, and VerdictViolation
// otherwise.
func (t TotalQueue) Keeps(promise Delivery) Verdict {
	kept := t.ExactlyOnce()
	switch promise {
	case DeliverAtLeastOnce:
		kept = t.AtLeastOnce()
	case DeliverAtMostOnce:
		kept = t.AtMostOnce()
	}
	if kept {
		return VerdictOK
	}
	return VerdictViolation
}

// Verdict returns the verdict for at-least-once delivery, as Jepsen does. Use [TotalQueue.Keeps] to
// check other guarantees.
func (t TotalQueue) Verdict() Verdict { return t.Keeps(DeliverAtLeastOnce) }

// maxListed is the maximum number of examples of each kind that a report prints.
const maxListed = 10

// String returns the verdict, followed by the summary and the details.
func (t TotalQueue) String() string { return joinText(t.Verdict(), t.Summary(), t.Details()) }

// Summary returns a one-line summary of the enqueue and dequeue counts.
func (t TotalQueue) Summary() string {
	return fmt.Sprintf("%s attempted, %d acknowledged, %d dequeued", names.Count(t.Attempted, "enqueue"), t.Acknowledged, t.Dequeued)
}

// Details returns one line each for the duplicated, lost, recovered and unexpected messages.
func (t TotalQueue) Details() string {
	var text strings.Builder
	kinds := map[string][]Message{
		"lost": t.Lost, "unexpected": t.Unexpected, "duplicated": t.Duplicated, "recovered": t.Recovered,
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		messages := kinds[kind]
		fmt.Fprintf(&text, "%-10s %d", kind, len(messages))
		for _, m := range messages[:min(len(messages), maxListed)] {
			fmt.Fprintf(&text, " %v", m)
		}
		if len(messages) > maxListed {
			text.WriteString(" ...")
		}
		text.WriteString("\n")
	}
	return text.String()
}
