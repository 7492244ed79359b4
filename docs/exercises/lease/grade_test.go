package lease

import (
	"testing"
	"time"

	"quorumlab/docs/exercises/grading"
)

// maker returns a new queue, and a function that returns the bodies of the queue's dead-lettered
// messages.
type maker func(lease time.Duration, limit uint32) (q queue, dead func() []string)

func exercise(lease time.Duration, limit uint32) (queue, func() []string) {
	q := &Queue{Lease: lease, Limit: limit}
	return q, func() []string { return q.Dead }
}

// TestGrade grades your solution. Run it with: go test ./docs/exercises/lease -grade
func TestGrade(t *testing.T) { grading.Test(t, parts(exercise, stories)) }

const stories = 3000 // number of random operation sequences in each part

// parts returns the parts of the exercise. Each part compares the queue under test with the queue
// in package mq, using the given number of random operation sequences.
func parts(make maker, stories int) []grading.Part {
	const often = 1000 // a delivery limit that is never reached
	part := func(name string, points int, asks string, s setting, needs ...string) grading.Part {
		return grading.Part{Name: name, Points: points, Asks: asks, Needs: needs, Try: func() error { return s.compare(make, stories) }}
	}
	return []grading.Part{
		part("order", 15, "A single consumer receives each message once, in order, and acknowledges it.",
			setting{[]kind{publish, receive, acknowledge}, 1, often}),
		part("exclusive", 20, "A leased message is not delivered to another consumer.",
			setting{[]kind{publish, receive, receive, acknowledge}, 3, often}, "order"),
		part("expiry", 25, "When its lease expires, a message is redelivered from its original position.",
			setting{[]kind{publish, receive, receive, acknowledge, wait}, 3, often}, "exclusive"),
		part("late", 25, "Only the lease holder can acknowledge a message, and only before the lease expires.",
			setting{[]kind{publish, receive, receive, meddle, wait}, 2, often}, "expiry"),
		part("limit", 15, "A message is dead-lettered after the maximum number of deliveries.",
			setting{[]kind{publish, receive, receive, acknowledge, meddle, wait, wait}, 2, 2}, "expiry"),
	}
}
