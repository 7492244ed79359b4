package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/mq"
)

// Extending one message's lease does not affect the consumer's other leases.
func TestQueueExtendsOneLease(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "A consumer extends one of its two leases",
		Workload: lab.Messaging{HashEvery: 1}.Workload(),
	}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders", mq.QueueOptions{Lease: time.Second})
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
	scenario := lab.Scenario{Title: "A consumer shortens its lease", Workload: lab.Messaging{HashEvery: 1}.Workload()}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders", mq.QueueOptions{Lease: time.Minute})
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
