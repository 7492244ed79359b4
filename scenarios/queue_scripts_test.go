package scenarios_test

// docs/reference/queue-scripts.md refers readers to these tests as examples.

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

func TestRedelivery(t *testing.T) {
	cluster := lab.NewQueueScript(t, lab.Paxos, 3)
	orders := cluster.Queue("orders")
	orders.Publish("book")
	orders.Receive() // never acknowledged
	cluster.Crash(sim.Leader)
	cluster.Wait(time.Minute)
	if got := orders.Receive().Text; got != "book" {
		t.Errorf("received %q, want the book to be redelivered", got)
	}
}

func TestRejectedOrder(t *testing.T) {
	cluster := lab.Scenario{
		Title:     "An exchange routes two orders, and the consumer rejects one",
		Protocols: []lab.Protocol{lab.Raft},
		Workload:  lab.Messaging{HashEvery: 1}.Workload(),
	}.Script(t)
	failed := cluster.Queue("failed")
	orders := cluster.Queue("orders", mq.QueueOptions{DeadLetters: "failed"})
	shop := cluster.Exchange("shop", mq.Topic)
	shop.Bind(orders, "order.*")
	shop.Publish("order.new", "book")
	shop.Publish("order.new", "unicorn")
	orders.Receive().Acknowledge()
	orders.Receive().Reject()
	require.Equal(t, "unicorn", failed.Receive().Text)
}

func TestLateAcknowledgement(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "A consumer acknowledges after its lease has expired",
		Workload: lab.Messaging{HashEvery: 1}.Workload(),
	}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders", mq.QueueOptions{Lease: time.Second})
		orders.Publish("book")
		book := orders.Receive()
		cluster.Wait(2 * time.Second)
		require.ErrorIs(t, book.TryAcknowledge(), mq.ErrLeaseExpired)
		require.Equal(t, 2, orders.Receive().Attempt)
	})
}

func TestGroupContinuesAtItsCommit(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "A group member leaves without committing its offset",
		Workload: lab.Messaging{HashEvery: 1}.Workload(),
	}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		events := cluster.Log("events", mq.LogOptions{Partitions: 2})
		first := events.Join("billing")
		events.Append("alice", "ordered")
		require.Equal(t, []string{"ordered"}, first.Poll())
		first.Commit()
		events.Append("alice", "paid")
		require.Equal(t, []string{"paid"}, first.Poll())
		first.Leave() // leave without committing
		cluster.Crash(sim.Leader)
		require.Equal(t, []string{"paid"}, events.Join("billing").Poll())
	})
}
