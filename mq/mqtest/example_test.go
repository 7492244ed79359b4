package mqtest_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"quorumlab/mq/mqtest"
)

func TestChargesOnce(t *testing.T) {
	b := mqtest.AMQP(t) // closed with the test
	billing := &billing{}
	go billing.run(t.Context(), b.URL)

	b.DropAt(mqtest.Ack) // the next acknowledgement is lost with its connection
	b.Publish("orders", "17")
	b.WaitIdle("orders") // nothing ready, nothing unacknowledged

	if got := billing.charges("17"); got != 1 {
		t.Errorf("order 17 was charged %d times", got)
	}
}

// billing is a consumer that charges orders. The zero value is correct, and the options introduce bugs.
type billing struct {
	ackFirst, notIdempotent, autoAck, ignoresCancel bool
	crashes                                         int // number of times that it crashes before charging an order
	config                                          amqp091.Config

	mu      sync.Mutex
	charged map[string]int
}

func (s *billing) charges(order string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.charged[order]
}

// handle charges an order and acknowledges it. It returns false to simulate a crash.
func (s *billing) handle(order string, ack func()) bool {
	if s.ackFirst {
		ack()
	}
	s.mu.Lock()
	if s.crashes--; s.crashes >= 0 {
		s.mu.Unlock()
		return false
	}
	if s.charged == nil {
		s.charged = map[string]int{}
	}
	if s.charged[order] == 0 || s.notIdempotent {
		s.charged[order]++
	}
	s.mu.Unlock()
	if !s.ackFirst {
		ack()
	}
	return true
}

// retry calls f repeatedly until the context is cancelled.
func retry(ctx context.Context, f func()) {
	for ctx.Err() == nil {
		f()
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (s *billing) run(ctx context.Context, url string) {
	retry(ctx, func() {
		c, err := amqp091.DialConfig(url, s.config)
		if err != nil {
			return
		}
		defer c.Close()
		ch, err := c.Channel()
		if err != nil {
			return
		}
		ch.QueueDeclare("orders", true, false, false, false, nil)
		orders, err := ch.Consume("orders", "", s.autoAck, false, false, false, nil)
		if err != nil {
			return
		}
		for d := range orders {
			if !s.handle(string(d.Body), func() {
				if !s.autoAck {
					d.Ack(false)
				}
			}) {
				return
			}
		}
		if s.ignoresCancel && !c.IsClosed() {
			<-ctx.Done()
		}
	})
}
