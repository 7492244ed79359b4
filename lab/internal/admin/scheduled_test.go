package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// If a transfer is requested while the target of the previous transfer is running for election, the
// acknowledgement of the previous transfer must not end the retries.
func TestScheduledTransferDuringPreviousElection(t *testing.T) {
	const latency, start = 20 * ms, 2 * time.Second
	for name, server := range protocols {
		for gap := 3 * latency; gap <= 7*latency; gap += latency / 2 {
			w := checkedWorld(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(latency)}}, 3, server)
			log := new(Log)
			w.Observe(Scheduled(Cluster{World: w, Machines: schedules.Servers(3), Log: log}, 300*ms), sim.FaultBegan)
			require.NoError(t, w.Run(start-ms))
			next := func(id node.ID) node.ID { return id%3 + 1 }
			first, second := next(w.Leader()), next(next(w.Leader()))
			transfers := sim.Schedule{
				sim.Transfer{Instant: sim.At(start), Target: sim.Machine(first)},
				sim.Transfer{Instant: sim.At(start + gap), Target: sim.Machine(second)},
			}
			w.InjectMore(transfers)
			require.NoError(t, w.Run(start+time.Second))
			assert.Equal(t, second, w.Leader(), "%s, gap %v", name, gap)
			assert.ElementsMatch(t, transfers, log.Granted, "%s, gap %v", name, gap)
		}
	}
}
