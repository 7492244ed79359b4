// Package shop defines the services that the producer and the consumer use in the orders exercise:
// an outbox, a queue and a bank.
package shop

import (
	"errors"
	"time"
)

// Order is a purchase that a customer must pay for. Two orders may have the same customer and
// amount, but never the same ID.
type Order struct {
	ID       int
	Customer string
	Cents    int
}

var (
	// ErrTimeout indicates that a call received no response. The outcome is unknown: the call may
	// have taken effect, may take effect later, or may never take effect.
	ErrTimeout = errors.New("no answer")
	// ErrDeclined indicates that the bank has permanently declined the order.
	ErrDeclined = errors.New("declined")
)

// Outbox contains the orders that the shop has accepted. It is stored on the producer's disk, so it
// survives crashes, and its methods never fail.
type Outbox interface {
	// Next returns the oldest order that has not been returned since the producer last started. It
	// blocks if there is no such order.
	Next() Order
	// Remove deletes an order from the outbox.
	Remove(o Order)
}

// Delivery is a message that the queue has leased to a consumer.
type Delivery struct {
	Order   Order
	Message int // ID of the queue message; each Publish creates a new message
	Attempt int // delivery count of the message, starting at 1
}

// Queue is a message queue with at-least-once delivery. It never loses a message that it has
// stored.
//
// Any method that returns an error can return [ErrTimeout]. If the delivery's lease has expired,
// Ack, Reject and Extend have no effect and return a different error.
type Queue interface {
	// Publish stores an order as a new message. A nil error confirms that the queue has stored the
	// message.
	Publish(o Order) error
	// Receive blocks until a message is available, and leases it to the caller for 5 seconds. If
	// the lease expires, the queue redelivers the message.
	Receive() Delivery
	// Ack acknowledges a delivery, which deletes the message from the queue.
	Ack(d Delivery) error
	// Reject moves the message to the dead-letter queue for manual inspection.
	Reject(d Delivery) error
	// Extend resets the lease to expire after the given duration from now. The maximum lease
	// duration is 12 hours.
	Extend(d Delivery, lease time.Duration) error
}

// Bank processes customers' payments. Both methods can return [ErrTimeout].
type Bank interface {
	// Charge charges the customer for an order, or returns [ErrDeclined]. It can take up to 10
	// seconds.
	//
	// The key is an idempotency key: if the bank has already processed a charge with the same key,
	// Charge does nothing and returns nil. If the key is empty, every call creates a new charge.
	Charge(o Order, key string) error
	// Charged reports whether the order has been charged.
	Charged(o Order) (bool, error)
}
