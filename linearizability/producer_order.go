package linearizability

import (
	"cmp"
	"slices"
)

// CheckProducerOrder finds values that one client enqueued in order and that were
// dequeued in the wrong order: the later value had been dequeued before any dequeue of
// the earlier one was called. It returns pairs of dequeues, the one of the later value
// first, and at most one pair per value. A correct queue has none. This is weaker than
// linearizability, because values of different clients may be in any order. Values that
// are enqueued twice are ignored.
//
// For a [LeasedQueue] it compares the first deliveries. If the answer to a Receive is
// lost, its values are delivered again later. It therefore reports no pair if a Receive
// with unknown outcome on that queue may have taken the earlier value in time.
//
// An error means that the history is invalid, as with [Check].
func CheckProducerOrder(h History) ([][2]Operation, error) {
	if err := h.validate(); err != nil {
		return nil, err
	}
	if err := acceptedAsQueue(h); err != nil {
		return nil, err
	}
	order := producerOrder{
		dequeues: make(map[Message]*Operation), enqueues: make(map[Message]int),
		lost: make(map[string]int64), latest: make(map[producer]*Operation),
	}
	for i := range h {
		order.note(&h[i])
	}
	slices.SortStableFunc(order.byClient, func(a, b *Operation) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Call, b.Call), cmp.Compare(a.earliestNextCall(), b.earliestNextCall()))
	})
	var wrong [][2]Operation
	for _, op := range order.byClient {
		if early, late, overtaken := order.compare(op); overtaken {
			wrong = append(wrong, [2]Operation{*early, *late})
		}
	}
	return wrong, nil
}

// producer is a client that enqueues values for one key.
type producer struct {
	client int
	key    string
}

// producerOrder is the state of CheckProducerOrder.
type producerOrder struct {
	dequeues map[Message]*Operation // the first dequeue of each value
	enqueues map[Message]int
	lost     map[string]int64 // the first call of a Receive with unknown outcome, by key
	byClient []*Operation     // the enqueues

	// latest contains, for each producer, the dequeue with the latest call among its
	// values so far.
	latest map[producer]*Operation
}

// note stores an operation.
func (p *producerOrder) note(op *Operation) {
	switch in := op.Input.(type) {
	case Enqueue:
		p.enqueues[Message{op.Key, in.Value}]++
		p.byClient = append(p.byClient, op)
	case Dequeue, Receive:
		if value, isValue := op.Output.(string); isValue && op.Outcome == OutcomeOK {
			m := Message{op.Key, value}
			if first := p.dequeues[m]; first == nil || op.Call < first.Call {
				p.dequeues[m] = op
			}
		}
		if _, leased := in.(Receive); leased && op.Outcome == OutcomeUnknown {
			if first, any := p.lost[op.Key]; !any || op.Call < first {
				p.lost[op.Key] = op.Call
			}
		}
	}
}

// compare handles a client's next enqueue. It reports whether its value had been
// dequeued before the dequeue of an earlier value was called.
func (p *producerOrder) compare(op *Operation) (early, late *Operation, overtaken bool) {
	m := Message{op.Key, op.Input.(Enqueue).Value}
	dequeue, dequeued := p.dequeues[m]
	if !dequeued || p.enqueues[m] > 1 {
		return nil, nil, false
	}
	by := producer{op.Client, op.Key}
	before := p.latest[by]
	if before != nil && dequeue.Return < before.Call {
		call, any := p.lost[op.Key]
		overtaken = !any || call > dequeue.Return
	}
	// If the enqueue has no answer, its client may have continued before it took
	// effect.
	if op.Outcome != OutcomeUnknown && (before == nil || dequeue.Call > before.Call) {
		p.latest[by] = dequeue
	}
	return dequeue, before, overtaken
}
