package orders

import (
	"time"

	"quorumlab/docs/exercises/orders/shop"
)

// operation identifies a method in package shop, or a way in which the student's function can stop.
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

	exit   operation = "exit"   // the function returned or panicked
	misuse operation = "misuse" // the function did something that cannot be simulated
)

// call is the next operation that the student's function performs. It also serves as the request
// message to the queue or the bank.
type call struct {
	operation operation
	order     shop.Order
	delivery  shop.Delivery // for ack, reject and extend
	lease     time.Duration // for extend
	key       string        // for charge
	reason    string        // for exit and misuse

	slept time.Duration // time spent sleeping since the previous call returned
	late  bool          // whether the request is delayed by a lateRequest fault
}

// TypeName implements node.TypeNamer.
func (c call) TypeName() string { return string(c.operation) }

// answer is the response to a call.
type answer struct {
	order    shop.Order    // for next
	delivery shop.Delivery // for receive
	charged  bool
	err      error
}

// TypeName implements node.TypeNamer.
func (answer) TypeName() string { return "Answer" }

// program is the code that runs on a machine from one boot until the next crash.
type program interface {
	// resume passes the response to the previous call to the program, and returns the program's
	// next call. The first response is the zero value.
	resume(a answer, now time.Duration) call
	// kill terminates the program while it is blocked in a call.
	kill()
}

// recording is a program that replays the calls that a machine performed in an earlier run. After a
// restart, the machine continues from the same position in the recording.
type recording struct{ calls []call }

func (r *recording) resume(answer, time.Duration) call {
	c := r.calls[0]
	r.calls = r.calls[1:]
	return c
}

func (*recording) kill() {}

// client implements the interfaces in package shop by forwarding each call to the simulator.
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
