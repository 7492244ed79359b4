package orders

import (
	"time"

	"quorumlab/docs/exercises/orders/shop"
)

// operation is a method of package shop, or a way in which a student's function stops.
type operation string

const (
	next    operation = "Next"
	remove  operation = "Remove"
	publish operation = "Publish"
	receive operation = "Receive"
	ack     operation = "Ack"
	reject  operation = "Reject"
	extend  operation = "Extend"
	charge  operation = "Charge"
	charged operation = "Charged"

	exit   operation = "exit"   // the function returns or panics
	misuse operation = "misuse" // it does something that can't be simulated
)

// call is what a student's function does next. It is also the request to the queue or the bank.
type call struct {
	operation operation
	order     shop.Order
	delivery  shop.Delivery // for ack, reject and extend
	lease     time.Duration // for extend
	key       string        // for charge
	reason    string        // for exit and misuse

	slept time.Duration // since the answer to the call before
	late  bool          // see lateRequest
}

// TypeName implements node.TypeNamer.
func (c call) TypeName() string { return string(c.operation) }

// answer is the result of a call.
type answer struct {
	order    shop.Order    // for next
	delivery shop.Delivery // for receive
	charged  bool
	err      error
}

// TypeName implements node.TypeNamer.
func (answer) TypeName() string { return "Answer" }

// program is what runs on a machine between two crashes.
type program interface {
	// resume passes the answer to the last call, and returns the next call. The first answer is empty.
	resume(a answer, now time.Duration) call
	// kill ends the program in its current call.
	kill()
}

// recording is a program that repeats the calls of a machine in an earlier run. A restarted machine
// continues in the same recording.
type recording struct{ calls []call }

func (r *recording) resume(answer, time.Duration) call {
	c := r.calls[0]
	r.calls = r.calls[1:]
	return c
}

func (*recording) kill() {}

// client implements the interfaces of package shop for a process.
type client struct{ *process }

func (c client) Next() shop.Order { return c.do(call{operation: next}).order }

func (c client) Remove(o shop.Order) { c.do(call{operation: remove, order: o}) }

func (c client) Publish(o shop.Order) error { return c.do(call{operation: publish, order: o}).err }

func (c client) Receive() shop.Delivery { return c.do(call{operation: receive}).delivery }

func (c client) Ack(d shop.Delivery) error {
	return c.do(call{operation: ack, order: d.Order, delivery: d}).err
}

func (c client) Reject(d shop.Delivery) error {
	return c.do(call{operation: reject, order: d.Order, delivery: d}).err
}

func (c client) Extend(d shop.Delivery, lease time.Duration) error {
	return c.do(call{operation: extend, order: d.Order, delivery: d, lease: lease}).err
}

func (c client) Charge(o shop.Order, key string) error {
	return c.do(call{operation: charge, order: o, key: key}).err
}

func (c client) Charged(o shop.Order) (bool, error) {
	a := c.do(call{operation: charged, order: o})
	return a.charged, a.err
}
