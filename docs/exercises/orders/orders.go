// Package orders is an exercise in which you write a producer and a consumer that charge every
// order exactly once. See README.md for instructions.
//
// The grader simulates multiple machines in one process, so your code must not use goroutines or
// mutable package-level variables.
package orders

import "quorumlab/docs/exercises/orders/shop"

// Produce moves orders from the outbox to the queue. It is the producer's main function, and is
// called again after each crash.
func Produce(outbox shop.Outbox, queue shop.Queue) {
	// GAP: in a loop, take the next order, publish it, and remove it from the outbox
}

// Consume charges the orders in the queue. It is the main function of each consumer, and is called
// again after each crash.
func Consume(queue shop.Queue, bank shop.Bank) {
	// GAP: in a loop, receive a message, charge its order, and acknowledge it
}
