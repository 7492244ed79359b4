package orders

import (
	"fmt"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/node"
)

// These constants name the rules that the exercise checks.
const (
	atMostOnce   = "Charged at Most Once"
	atLeastOnce  = "Charged at Least Once"
	onlyOrders   = "Only Orders Are Charged"
	deadLetters  = "Dead Letters Are the Declined Orders"
	workEnds     = "The Work Ends"
	oneGoroutine = "One Goroutine"
	ownMemory    = "Each Machine Has Its Own Memory"
)

// promises lists the exercise's guarantees for display in the player.
var promises = []node.Invariant{
	{Name: atMostOnce, Text: "The bank never takes the money for an order twice."},
	{Name: atLeastOnce, Text: "The bank takes the money for every order that it doesn't decline."},
	{Name: onlyOrders, Text: "Each charge is for an order from the outbox, unchanged."},
	{Name: deadLetters, Text: "An order becomes a dead letter if the bank declines it, and only then."},
	{Name: workEnds, Text: "In the end the outbox and the queue are empty, and all machines wait for work."},
}

// failure describes the violation of a rule.
type failure struct {
	rule    string
	summary string
	hint    string
	endless bool // whether the run was stopped for exceeding its call budget
}

// fail records a violation, which ends the run. Only the first violation is kept.
func (r *run) fail(rule, hint, format string, arguments ...any) {
	if r.failure == nil {
		r.failure = &failure{rule: rule, summary: fmt.Sprintf(format, arguments...), hint: hint}
	}
}

// checkChargedOnce checks that o has not been charged twice. The bank calls it after each
// successful charge.
func (r *run) checkChargedOnce(o *order) {
	if len(o.keys) < 2 {
		return
	}
	const hint = "Only the bank can tell for certain that a charge is a repetition. What is the same in every charge of an order, on every consumer?"
	if o.keys[0] == o.keys[1] {
		r.fail(atMostOnce, hint, "order %d is charged twice, both times without a key", o.ID)
		return
	}
	r.fail(atMostOnce, hint, "order %d is charged twice, first with %s and then with %s", o.ID, describeKey(o.keys[0]), describeKey(o.keys[1]))
}

// checkNothingLost checks that each order has been charged or is stored somewhere that survives a
// crash. It runs at every crash, not just at the end, because a package-level variable could
// otherwise hide the loss of an order.
func (r *run) checkNothingLost() {
	for _, o := range r.orders {
		if !o.removed || len(o.keys) > 0 || r.queue.has(ordersQueue, o) || r.queue.has(deadQueue, o) {
			continue
		}
		switch {
		case !o.stored:
			r.fail(atLeastOnce, "An order is safe in the queue only when Publish has returned nil. Until then, the outbox has to keep it.",
				"order %d is lost: it was removed from the outbox, but the queue has never stored it", o.ID)
		case o.collidedWith != nil:
			r.fail(atLeastOnce, "Two orders must never have the same key. Customers can order the same thing twice, and 21 followed by 1500 is the same text as 211 followed by 500.",
				"order %d is never charged: its charge had the same key as that of order %d", o.ID, o.collidedWith.ID)
		case o.kind.is(poisoned):
			r.fail(deadLetters, "Ack deletes a message without a trace. Reject keeps it for a person to look at.",
				"order %d is lost: the bank declines it, but it was acknowledged and is not among the dead letters", o.ID)
		default:
			r.fail(atLeastOnce, "After Ack, the queue never delivers the message again. What does the consumer have to know before it calls Ack?",
				"order %d is lost: it was acknowledged, but the bank has not charged it", o.ID)
		}
	}
}

// checkEnd checks the final state of a run, after all activity has stopped.
func (r *run) checkEnd() {
	r.checkNothingLost()
	for _, o := range r.orders {
		switch {
		case !o.kind.is(poisoned) && r.queue.has(deadQueue, o):
			r.fail(deadLetters, "Only ErrDeclined shows that an order is bad. A good order can time out, or be delivered, any number of times.",
				"order %d is a dead letter, although the bank has not declined it", o.ID)
		case !o.removed && !o.stored && len(o.keys) == 0:
			r.fail(atLeastOnce, "Next returns an order only once. The producer has to publish it until the queue confirms it, however long that takes.",
				"order %d is never charged: it stays in the outbox, and the queue never gets it", o.ID)
		case !o.removed:
			r.fail(workEnds, "Remove an order from the outbox once the queue has confirmed it.", "order %d stays in the outbox for ever", o.ID)
		case r.queue.has(ordersQueue, o):
			r.fail(workEnds, "A consumer has to go on calling Receive.", "order %d stays in the queue for ever", o.ID)
		case !o.stored:
			r.fail(workEnds, "The producer has to publish each order.", "order %d has not gone through the queue", o.ID)
		}
	}
}

// failEndless fails a run that has exhausted its call budget. The argument is the machine that
// tried to perform another call.
func (r *run) failEndless(m *machine) {
	r.checkNothingLost()
	if r.failure != nil {
		return
	}
	summary, hint := r.explainEndless(m)
	r.failure = &failure{rule: workEnds, summary: summary, hint: hint, endless: true}
}

func (r *run) explainEndless(m *machine) (summary, hint string) {
	for _, other := range r.machines[producerNumber:] {
		if calls := r.calls[other.number]; repeats(calls, exit) {
			return fmt.Sprintf("each time that %s starts, it %s", other.name, calls[len(calls)-1].reason),
				"Produce and Consume are loops. They wait in Next and Receive when there is nothing to do."
		}
	}
	calls := r.calls[m.number]
	last := calls[len(calls)-1]
	if repeats(calls, last.operation) && last.operation != receive {
		return fmt.Sprintf("%s calls %s for order %d again and again", m.name, last.operation, last.order.ID),
			"Another try can help after ErrTimeout. Every other error stays the same, however often you try."
	}
	for _, o := range r.orders {
		if !r.queue.has(ordersQueue, o) {
			continue
		}
		summary = fmt.Sprintf("order %d is delivered again and again", o.ID)
		switch o.kind {
		case poisoned:
			return summary, "The bank will never accept this order. Reject takes it out of the queue."
		case slow:
			return summary, "The bank takes longer than the lease, so each Ack comes too late. The consumer can ask for more time."
		case slow | poisoned:
			return summary, "The bank takes longer than the lease to decline this order, so each Reject comes too late. The consumer can ask for more time."
		}
		return summary, "A message stays in the queue until a consumer acknowledges it. That includes a copy of an order that is already charged."
	}
	return fmt.Sprintf("%s never stops making calls", m.name), "When all orders are done, the machines have to wait in Next and Receive."
}

// repeats reports whether the last ten calls were all calls to op.
func repeats(calls []call, op operation) bool {
	const recent = 10
	for _, c := range calls[max(len(calls)-recent, 0):] {
		if c.operation != op {
			return false
		}
	}
	return len(calls) >= recent
}

func (r *run) failUnknownOrder(machine string, o shop.Order) {
	r.fail(onlyOrders, "Pass each order on as it is.", "%s charges %.200s, which is not an order from the outbox", machine, fmt.Sprintf("%+v", o))
}

func (r *run) failMisuse(m *machine) {
	r.fail(oneGoroutine, "Make all calls in Produce and Consume themselves, one after the other. Your code may be correct, but the grader can try every fault only if the calls have a fixed order. It runs the two consumers for you.",
		"%s %s", m.name, m.call.reason)
}
