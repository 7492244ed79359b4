package broker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/sim"
)

// A leader must be elected even if syncing a vote takes longer than a candidate's first timeout.
func TestElectionWithSlowDisks(t *testing.T) {
	for name, create := range protocols {
		for seed := range uint64(10) {
			w := sim.New(sim.Config{
				Seed:    seed,
				Network: sim.Network{Latency: sim.Uniform(time.Millisecond, 3*time.Millisecond)},
				Disk:    sim.DiskTiming{Sync: sim.Uniform(300*time.Millisecond, 400*time.Millisecond)},
			})
			config := protocolConfig{servers: []node.ID{1, 2, 3}, cluster: "test", logBytes: 1 << 20}
			for range 3 {
				w.AddServer(func(env node.Env) node.Handler { return create(env, config, mq.New()) })
			}
			require.NoError(t, w.Run(30*time.Second))
			assert.NotZero(t, w.Leader(), "%s, seed %d", name, seed)
		}
	}
}
