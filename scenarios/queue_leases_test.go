package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
)

// Extending one message's lease does not affect the consumer's other leases.
func TestQueueExtendsOneLease(t *testing.T) {
	lab.Queues{"orders": {Lease: time.Second}}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders")
		orders.Publish("piano")
		orders.Publish("book")
		piano := orders.Receive()
		orders.Receive()
		piano.Extend(5 * time.Second)
		cluster.Wait(2 * time.Second)
		book := orders.Receive()
		if book.Text != "book" {
			t.Errorf("received %q, want the book to be redelivered", book.Text)
		}
		book.Acknowledge()
		piano.Acknowledge()
	})
}

// Extend can also shorten a lease, which lets a consumer schedule a retry after a delay.
func TestQueueShortensALease(t *testing.T) {
	lab.Queues{"orders": {Lease: time.Minute}}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders")
		orders.Publish("book")
		orders.Receive().Extend(time.Second)
		cluster.Wait(2 * time.Second)
		book := orders.Receive()
		if book.Attempt != 2 {
			t.Errorf("got attempt %d, want 2", book.Attempt)
		}
		book.Acknowledge()
	})
}
