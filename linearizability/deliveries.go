package linearizability

import (
	"fmt"
	"slices"
	"strings"
)

// DeliveryRules are the promises of a leased queue.
type DeliveryRules struct {
	// Lease is the minimum duration of a lease, in the time of the history.
	Lease int64
	// Limit is the maximum number of deliveries of a message; 0 means no limit.
	Limit int
	// DeadLetters is the key of the queue that receives messages after their last
	// permitted delivery. It is empty if there is none.
	DeadLetters string
}

// Deliveries lists violations of leases and redelivery rules.
type Deliveries struct {
	// HeldByTwo contains pairs of deliveries of the same message that were certainly
	// less than a lease apart, although nothing had ended the first lease.
	HeldByTwo [][2]Operation
	// Revived contains successful acknowledgements, each with a delivery of the same
	// message that was called later.
	Revived [][2]Operation
	// TooOften contains messages that were delivered more often than the limit allows.
	TooOften []Message
	// DeadTooEarly contains dead letters that can't have reached the delivery limit by
	// the time they were received.
	DeadTooEarly []Message
}

// Verdict returns VerdictViolation if any of the lists has an entry.
func (d Deliveries) Verdict() Verdict {
	if len(d.HeldByTwo) == 0 && len(d.Revived) == 0 && len(d.TooOften) == 0 && len(d.DeadTooEarly) == 0 {
		return VerdictOK
	}
	return VerdictViolation
}

// String returns the verdict and the violations.
func (d Deliveries) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v: held by two consumers: %d, delivered after acknowledgement: %d, delivered too often: %d, dead letters too early: %d\n",
		d.Verdict(), len(d.HeldByTwo), len(d.Revived), len(d.TooOften), len(d.DeadTooEarly))
	for _, pair := range slices.Concat(d.HeldByTwo, d.Revived)[:min(len(d.HeldByTwo)+len(d.Revived), maxListed)] {
		fmt.Fprintf(&text, "  %d %d %v\n  %d %d %v\n", pair[0].Call, pair[0].Return, pair[0], pair[1].Call, pair[1].Return, pair[1])
	}
	for _, m := range slices.Concat(d.TooOften, d.DeadTooEarly)[:min(len(d.TooOften)+len(d.DeadTooEarly), maxListed)] {
		fmt.Fprintf(&text, "  %v\n", m)
	}
	return text.String()
}

// CheckDeliveries checks the leases and redeliveries in a history of a [LeasedQueue],
// as far as clients can see them. A message was delivered at some moment between the
// call and the return of its Receive. Two deliveries are a violation only if they are
// less than a lease apart whatever these moments were. An Acknowledge, or an Expire by
// a client that returned the message, permits a delivery after its call, unless the
// answer was that no consumer held the message. Values must not be enqueued twice. Dead
// letters are matched by value only, because they come from another queue.
//
// An error means that the history is invalid, as with [Check].
func CheckDeliveries(h History, rules DeliveryRules) (Deliveries, error) {
	if err := h.validate(); err != nil {
		return Deliveries{}, err
	}
	if err := LeasedQueue().acceptsAll(h); err != nil {
		return Deliveries{}, err
	}
	byCall := slices.Clone(h)
	byCall.sortByCall()
	l := ledger{received: make(map[Message][]Operation), ended: make(map[Message][]Operation), alive: make(map[string][]Operation)}
	for _, op := range byCall {
		l.enter(op, rules)
	}
	var d Deliveries
	slices.SortFunc(l.messages, compareMessages)
	for _, m := range l.messages {
		received, ended := l.received[m], l.ended[m]
		d.Revived = append(d.Revived, revived(received, ended)...)
		if rules.isDead(m.Key) {
			if l.deliveriesBefore(m.Value, received[0].Return) < rules.Limit {
				d.DeadTooEarly = append(d.DeadTooEarly, m)
			}
			continue
		}
		if rules.Limit > 0 && len(received) > rules.Limit {
			d.TooOften = append(d.TooOften, m)
		}
		d.HeldByTwo = append(d.HeldByTwo, heldByTwo(received, ended, rules.Lease)...)
	}
	return d, nil
}

func (r DeliveryRules) isDead(key string) bool { return r.DeadLetters != "" && key == r.DeadLetters }

// ledger contains the operations on each message, sorted by call.
type ledger struct {
	messages []Message
	received map[Message][]Operation
	ended    map[Message][]Operation
	alive    map[string][]Operation // deliveries of a value, except as a dead letter
	unknown  []Operation            // receives that may have delivered a message
}

func (l *ledger) enter(op Operation, rules DeliveryRules) {
	if op.Outcome == OutcomeFailed {
		return
	}
	ends := op.Outcome == OutcomeUnknown || op.Output == true // if the answer is false, no consumer held the message
	switch in := op.Input.(type) {
	case Receive:
		value, isValue := op.Output.(string)
		switch {
		case op.Outcome == OutcomeUnknown:
			if !rules.isDead(op.Key) {
				l.unknown = append(l.unknown, op)
			}
		case isValue:
			m := Message{op.Key, value}
			if l.received[m] == nil {
				l.messages = append(l.messages, m)
			}
			l.received[m] = append(l.received[m], op)
			if !rules.isDead(op.Key) {
				l.alive[value] = append(l.alive[value], op)
			}
		}
	case Acknowledge:
		l.end(ends, Message{op.Key, in.Value}, op)
	case Expire:
		l.end(ends, Message{op.Key, in.Value}, op)
	}
}

// end stores an operation that may have ended a lease.
func (l *ledger) end(ends bool, m Message, op Operation) {
	if ends {
		l.ended[m] = append(l.ended[m], op)
	}
}

// deliveriesBefore counts how often a value may have been delivered by time t, except
// as a dead letter.
func (l *ledger) deliveriesBefore(value string, t int64) int {
	n := 0
	for _, list := range [][]Operation{l.alive[value], l.unknown} {
		for _, op := range list {
			if op.Call <= t {
				n++
			}
		}
	}
	return n
}

// revived finds the first delivery after each successful acknowledgement.
func revived(received, ended []Operation) [][2]Operation {
	var pairs [][2]Operation
	for _, end := range ended {
		if _, acknowledges := end.Input.(Acknowledge); !acknowledges || end.Outcome != OutcomeOK || end.Output != true {
			continue
		}
		for _, again := range received {
			if again.Call > end.Return {
				pairs = append(pairs, [2]Operation{end, again})
				break
			}
		}
	}
	return pairs
}

// heldByTwo compares each delivery with the later ones that were called before its
// lease can have ended.
func heldByTwo(received, ended []Operation, lease int64) [][2]Operation {
	var pairs [][2]Operation
	for i, a := range received {
		for _, b := range received[i+1:] {
			if b.Call-a.Call >= lease {
				break
			}
			apart := max(b.Return-a.Call, a.Return-b.Call) // the maximum
			excused := slices.ContainsFunc(ended, func(end Operation) bool {
				return end.Call <= max(a.Return, b.Return) &&
					(end.Outcome == OutcomeUnknown || end.Return >= min(a.Call, b.Call))
			})
			if apart < lease && !excused {
				pairs = append(pairs, [2]Operation{a, b})
			}
		}
	}
	return pairs
}
