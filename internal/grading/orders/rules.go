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
	{Name: atMostOnce, Text: "The bank never charges an order twice."},
	{Name: atLeastOnce, Text: "The bank eventually charges every order that it does not decline."},
	{Name: onlyOrders, Text: "Every charge is for an unmodified order from the outbox."},
	{Name: deadLetters, Text: "An order is dead-lettered if and only if the bank declines it."},
	{Name: workEnds, Text: "Eventually, the outbox and the queue are empty and all machines are idle."},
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
	const hint = "Only the bank can reliably detect a duplicate charge. Which value could serve as an idempotency key that is the same for every charge of an order, on every consumer?"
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
			r.fail(atLeastOnce, "An order is safely stored in the queue only after Publish returns nil. Until then, it must remain in the outbox.",
				"order %d is lost: it was removed from the outbox, but the queue never stored it", o.ID)
		case o.collidedWith != nil:
			r.fail(atLeastOnce, "Different orders must never share an idempotency key. A customer can place identical orders, and concatenating fields is ambiguous: \"21\"+\"1500\" equals \"211\"+\"500\".",
				"order %d is never charged, because it used the same idempotency key as order %d", o.ID, o.collidedWith.ID)
		case o.kind.is(poisoned):
			r.fail(deadLetters, "Ack deletes a message permanently. Reject moves it to the dead-letter queue for manual inspection.",
				"order %d is lost: the bank declines it, but it was acknowledged instead of being dead-lettered", o.ID)
		default:
			r.fail(atLeastOnce, "After Ack, the queue never redelivers the message. What must the consumer be sure of before it calls Ack?",
				"order %d is lost: it was acknowledged, but never charged", o.ID)
		}
	}
}

// checkEnd checks the final state of a run, after all activity has stopped.
func (r *run) checkEnd() {
	r.checkNothingLost()
	for _, o := range r.orders {
		switch {
		case !o.kind.is(poisoned) && r.queue.has(deadQueue, o):
			r.fail(deadLetters, "Only ErrDeclined indicates that an order is invalid. A valid order can time out or be redelivered any number of times.",
				"order %d was dead-lettered, although the bank did not decline it", o.ID)
		case !o.removed && !o.stored && len(o.keys) == 0:
			r.fail(atLeastOnce, "Next returns each order only once per restart. The producer must retry Publish until it succeeds, however long that takes.",
				"order %d is never charged: it remains in the outbox and never reaches the queue", o.ID)
		case !o.removed:
			r.fail(workEnds, "Remove each order from the outbox after Publish succeeds.", "order %d remains in the outbox forever", o.ID)
		case r.queue.has(ordersQueue, o):
			r.fail(workEnds, "Each consumer must keep calling Receive.", "order %d remains in the queue forever", o.ID)
		case !o.stored:
			r.fail(workEnds, "The producer must publish every order.", "order %d never passed through the queue", o.ID)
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
			return fmt.Sprintf("every time %s starts, it %s", other.name, calls[len(calls)-1].reason),
				"Produce and Consume must loop forever. They block in Next and Receive when there is no work."
		}
	}
	calls := r.calls[m.number]
	last := calls[len(calls)-1]
	if repeats(calls, last.operation) && last.operation != receive {
		return fmt.Sprintf("%s keeps calling %s for order %d forever", m.name, last.operation, last.order.ID),
			"Retry only after ErrTimeout. All other errors are permanent, so retrying cannot help."
	}
	for _, o := range r.orders {
		if !r.queue.has(ordersQueue, o) {
			continue
		}
		return fmt.Sprintf("order %d is redelivered forever", o.ID), o.redeliveryHint()
	}
	return fmt.Sprintf("%s never stops making calls", m.name), "Once all orders have been processed, the machines must block in Next and Receive."
}

// redeliveryHint explains why o never leaves the queue.
func (o *order) redeliveryHint() string {
	const recent = 5 // an older call does not explain the latest deliveries
	last := o.lastSettled
	if o.deliveries-last.delivery > recent {
		last = settlement{}
	}
	switch {
	case last.late && o.kind.is(slow):
		return fmt.Sprintf("The bank takes longer than the lease to respond, so every %s arrives too late. The consumer can extend its lease before it calls the bank.", last.operation)
	case last.late:
		return fmt.Sprintf("Each %s arrives after the lease has expired, so it has no effect. Check how long the consumer sleeps, and the duration that it passes to Extend, such as 15*time.Second.", last.operation)
	case last.operation != "":
		return fmt.Sprintf("The consumer calls %s, but a copy of the order remains in the queue. Check that it passes the delivery unchanged, and does not publish the order again each time.", last.operation)
	case o.kind.is(poisoned):
		return "The bank will never accept this order. Use Reject to remove it from the queue."
	}
	return "A message remains in the queue until a consumer acknowledges it, even if it is a duplicate of an order that has already been charged."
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
	r.fail(onlyOrders, "Pass each order along without modifying it.", "%s charges %.200s, which is not an order from the outbox", machine, fmt.Sprintf("%+v", o))
}

func (r *run) failMisuse(m *machine) {
	r.fail(oneGoroutine, "Make all calls sequentially, from the goroutine that runs Produce or Consume. Concurrent code may be correct, but the grader needs a deterministic call order to try every fault. It runs the two consumers for you.",
		"%s %s", m.name, m.call.reason)
}
