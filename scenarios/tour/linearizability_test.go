package tour_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	_ "quorumlab/report" // enables figures
	"quorumlab/sim"
)

func TestStaleRead(t *testing.T) {
	cluster := lab.Scenario{
		Name:          "stale-read",
		Protocols:     []lab.Protocol{lab.Raft},
		Settings:      lab.Settings{Reads: lab.ReadLease},
		WantViolation: "Linearizability",
	}.Script(t)
	cluster.Put("x", "1")
	cluster.Wait(time.Second)
	old := cluster.Leader()
	cluster.Begin(sim.ClockDrift{Target: sim.Leader, Rate: -0.9})
	cluster.Cut(sim.Leader)
	cluster.Client(cluster.WaitForLeader(old)).Put("x", "2")
	require.Equal(t, "1", cluster.Client(old).Get("x"))
}
