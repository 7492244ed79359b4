package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
	_ "quorumlab/report" // enables the diagrams for -artifacts
	"quorumlab/sim"
)

// With -artifacts, each of these scripts draws a standard figure from lectures on Paxos or queues.
// With lab.Synod, S1 and S2 are proposers, S3 to S5 are acceptors, and S6 is a learner.

func TestDiagramOfBasicPaxos(t *testing.T) {
	cluster := lab.Scenario{
		Title:     "Single-decree Paxos chooses a value in two phases",
		Protocols: []lab.Protocol{lab.Synod},
	}.Script(t)
	require.Equal(t, "A", string(cluster.Do([]byte("A"))))
}

func TestDiagramOfChosenValue(t *testing.T) {
	cluster := lab.Scenario{
		Title:     "A later proposer must adopt the value that was already chosen",
		Protocols: []lab.Protocol{lab.Synod},
	}.Script(t)
	cluster.Crash("S5")
	cluster.Client(1).Do([]byte("A"))
	cluster.Restart("S5")
	cluster.Crash("S3")
	require.Equal(t, "A", string(cluster.Client(2).Do([]byte("B"))))
}

func TestDiagramOfDuellingProposers(t *testing.T) {
	cluster := lab.Scenario{
		Title:     "Duelling proposers: each Prepare defeats the other's Accept",
		Protocols: []lab.Protocol{lab.Synod},
	}.Script(t)
	// Slow promises leave time for the other proposer to start between the two phases.
	cluster.Begin(sim.Filter{Types: "Promise", Delay: sim.Constant(45 * time.Millisecond)})
	first := cluster.Client(1).Start([]byte("A"))
	cluster.Wait(45 * time.Millisecond)
	cluster.Client(2).Start([]byte("B"))
	require.True(t, first.Wait())
}

func TestDiagramOfLostAcknowledgement(t *testing.T) {
	cluster := lab.Scenario{
		Title:     "A lost acknowledgement causes a second delivery",
		Protocols: []lab.Protocol{lab.Raft},
		Workload:  lab.Messaging{}.Workload(),
	}.Script(t)
	orders := cluster.Queue("orders", mq.QueueOptions{Lease: 2 * time.Second})
	orders.Publish("book")
	book := orders.Receive()
	cluster.Partition("C2", sim.All) // C1 is the producer, and C2 is the consumer
	require.ErrorIs(t, book.TryAcknowledge(), lab.ErrNoAnswer)

	again := cluster.Queue("orders").Receive() // another consumer
	require.Equal(t, 2, again.Attempt)
	again.Acknowledge()
}
