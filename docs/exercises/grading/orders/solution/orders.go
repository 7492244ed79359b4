// Package orders is a reference solution for the exercise in docs/exercises/orders.
package orders

import (
	"errors"
	"strconv"
	"time"

	"quorumlab/docs/exercises/orders/shop"
)

// Produce publishes every order at least once.
func Produce(outbox shop.Outbox, queue shop.Queue) {
	for {
		order := outbox.Next()
		for queue.Publish(order) != nil {
			// The queue may or may not have stored the order. Retry, because a duplicate is
			// harmless but a lost order is not.
			time.Sleep(100 * time.Millisecond)
		}
		outbox.Remove(order)
	}
}

// Consume charges every order that it receives. The bank uses the idempotency key to detect
// duplicate charges.
//
// Errors from Extend, Ack and Reject are ignored, because at worst the queue redelivers the
// message.
func Consume(queue shop.Queue, bank shop.Bank) {
	for {
		delivery := queue.Receive()
		_ = queue.Extend(delivery, 15*time.Second) // longer than the slowest charge

		// Derive the key from the order ID, so that it is the same for every copy and every
		// delivery of the order, on every consumer.
		key := strconv.Itoa(delivery.Order.ID)
		err := bank.Charge(delivery.Order, key)
		switch {
		case err == nil:
			_ = queue.Ack(delivery)
		case errors.Is(err, shop.ErrDeclined):
			_ = queue.Reject(delivery)
		default:
			// The outcome is unknown. The message will be redelivered when its lease expires.
		}
	}
}
