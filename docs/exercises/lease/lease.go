// Package lease is an exercise in which you complete three methods that implement leases in a
// message queue. See README.md for instructions.
package lease

//lint:file-ignore U1000 what the gaps will use

import "time"

// Consumer identifies a consumer.
type Consumer uint64

// Delivery is one delivery of a message to a consumer. Number and Attempt together identify the
// lease.
type Delivery struct {
	Number  uint64 // sequence number of the message, starting at 1
	Attempt uint32 // delivery count of the message, starting at 1
	Body    string
}

// message is a published message that is still in the queue.
type message struct {
	number   uint64
	body     string
	attempts uint32        // the number of deliveries so far
	leased   bool          // whether a consumer currently holds a lease
	holder   Consumer      // the consumer that holds the lease
	until    time.Duration // the time at which the lease expires
}

// Queue is a message queue that leases each message to one consumer at a time. Callers pass the
// current time to each method, and the time never decreases.
type Queue struct {
	Lease time.Duration // the duration of a lease
	Limit uint32        // the maximum number of deliveries of a message
	Dead  []string      // bodies of dead-lettered messages, oldest first

	last     uint64     // the number of the most recently published message
	messages []*message // all messages, leased or not, sorted by number
}

// Publish appends a message to the queue.
func (q *Queue) Publish(now time.Duration, body string) {
	q.expire(now)
	q.last++
	q.messages = append(q.messages, &message{number: q.last, body: body})
}

// Receive leases the oldest available message to the consumer. It returns false if no message is
// available.
func (q *Queue) Receive(now time.Duration, consumer Consumer) (Delivery, bool) {
	q.expire(now)
	// GAP 1
	return Delivery{}, false
}

// Acknowledge removes a message that the consumer has processed. If the acknowledgement is invalid,
// it changes nothing and returns the first of the following errors that applies:
//
//   - mq.ErrUnknownLease: the delivery never happened.
//   - mq.ErrSettled: the message is no longer in the queue.
//   - mq.ErrLeaseExpired: the lease has expired, even if the message has not been redelivered
//     since.
//   - mq.ErrNotHolder: another consumer holds the lease.
func (q *Queue) Acknowledge(now time.Duration, consumer Consumer, number uint64, attempt uint32) error {
	q.expire(now)
	// GAP 2
	return nil
}

// expire releases every lease that has expired, meaning that now is at or after the message's until
// time. The message then becomes available again at its original position in the queue. If it has
// already been delivered Limit times, expire instead removes it and appends its body to Dead.
// Messages are dead-lettered in order of lease expiry, with ties broken by message number.
func (q *Queue) expire(now time.Duration) {
	// GAP 3
}
