package orders

import (
	"time"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// slowCharge is how long the simulated bank takes to charge an order that is marked as slow. It is
// just below the 10-second limit that package shop documents.
const slowCharge = 9500 * time.Millisecond

// bank is the simulated server that processes charges.
type bank struct {
	workload.Idle
	run  *run
	env  node.Env
	keys map[string]*order // idempotency keys of successful charges

	// working holds the slow Charge requests that the bank has not yet completed. It is indexed by
	// the caller's client number, which also serves as the timer ID.
	working [8]request
	late    []request
}

type request struct {
	from node.ID
	call
}

// Receive implements node.Handler.
func (b *bank) Receive(from node.ID, message node.Message) {
	c := request{from, message.(call)}
	o := b.run.orderWith(c.order.ID)
	switch {
	case c.operation == charged:
		paid := o != nil && len(o.keys) > 0
		b.run.addStep(c.step(), "%s calls Charged for order %d, and the bank returns %v.", sim.Name(from), c.order.ID, paid)
		b.env.Send(from, answer{charged: paid})
	case o == nil || o.Order != c.order:
		b.run.failUnknownOrder(sim.Name(from), c.order)
	case c.late:
		b.late = append(b.late, c)
	case o.kind.is(slow):
		timer := node.Timer(from - workload.ClientID(0))
		b.working[timer] = c
		b.env.SetTimer(timer, slowCharge)
		b.run.addStep(c.step(), "%s calls Charge for order %d, which the bank takes %v to process.", sim.Name(from), o.ID, slowCharge)
	default:
		b.answer(c)
	}
}

// Timeout implements node.Handler.
func (b *bank) Timeout(t node.Timer) { b.answer(b.working[t]) }

// answer performs a Charge request and sends the response. It then performs any delayed Charge
// requests for the same order.
func (b *bank) answer(c request) {
	b.env.Send(c.from, answer{err: b.charge(c)})
	var others []request
	for _, late := range b.late {
		if late.order != c.order {
			others = append(others, late)
			continue
		}
		_ = b.charge(late) // the caller has already timed out
	}
	b.late = others
}

func (b *bank) charge(c request) error {
	r, o, step := b.run, b.run.orderWith(c.order.ID), c.step()
	subject := sim.Name(c.from) + "'s Charge"
	if c.late {
		subject = sim.Name(c.from) + "'s delayed Charge"
	}
	if first := b.keys[c.key]; first != nil {
		if first != o {
			o.collidedWith = first
		}
		r.addStep(step, "%s for order %d uses %s. The bank has already seen this key, so it charges nothing.", subject, o.ID, describeKey(c.key))
		return nil
	}
	if o.kind.is(poisoned) {
		step.Kind = picture.Dropped
		r.addStep(step, "%s for order %d fails with ErrDeclined.", subject, o.ID)
		return shop.ErrDeclined
	}
	if c.key != "" {
		b.keys[c.key] = o
	}
	o.keys = append(o.keys, c.key)
	step.Kind = picture.Processed
	r.addStep(step, "%s for order %d uses %s. The bank collects %d cents from %s.", subject, o.ID, describeKey(c.key), o.Cents, o.Customer)
	r.checkChargedOnce(o)
	return nil
}

func (r request) step() picture.Step {
	return picture.Via("", label(r.order), sim.Name(r.from), bankBox).As(string(r.operation))
}

func describeKey(key string) string {
	if key == "" {
		return "no key"
	}
	return "key " + names.Quote(key, 60)
}
