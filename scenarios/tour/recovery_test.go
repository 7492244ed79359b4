package tour_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestRecovery(t *testing.T) {
	lab.Scenario{
		Name:  "recovery",
		Title: "Raft elects a server that has the write; Paxos fetches it",
		Set:   map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"},
	}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Begin(sim.Filter{Types: "replicate", From: "S1", To: "S3", Drop: 1})
		cluster.Client(1).Start(rsm.Put("y", "2"))
		cluster.WaitForMessage("replicate", "S2")
		cluster.Crash("S1")
		cluster.Wait(120 * time.Millisecond)
		cluster.Begin(sim.Expiry{Target: "S3"}) // the server without the write times out first
		cluster.Wait(time.Second)
		require.Contains(t, cluster.State(3), "y=2") // the write survived
	})
}
