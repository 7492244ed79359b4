package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/sim"
)

// Three idle servers must replace their leader within three timeouts of its last heartbeat, even
// if no connection closes, as in a power failure. With -v, the test prints the failover times.
func TestFailover(t *testing.T) {
	testflags.OnlySlow(t)
	const election = 3 * maxLeaderTimeout
	for _, c := range []struct {
		name  string
		fault sim.Fault
		limit time.Duration
	}{
		{"crash", sim.Crash{Target: sim.Leader}, election},
		// These servers run without the broker's contact check (see package servertest), so a
		// leader that cannot receive keeps sending heartbeats until its second quorum check.
		{"leader-cannot-receive", sim.Partition{Side: sim.Leader, Direction: sim.Inward}, 2*quorumTimeout + election},
	} {
		for _, protocol := range Protocols() {
			for _, loss := range []float64{0, 0.2} {
				t.Run(fmt.Sprintf("%s/%s/loss=%v", c.name, protocol, loss), func(t *testing.T) {
					seeds := testflags.SlowAmount(100, 1000)
					times := make([]time.Duration, seeds)
					for seed := range times {
						times[seed] = failoverTime(t, protocol, uint64(seed), loss, c.fault)
						assert.LessOrEqual(t, times[seed], c.limit, "seed %d", seed)
					}
					slices.Sort(times)
					t.Logf("%d seeds: median %.3f s, p95 %.3f s, maximum %.3f s",
						seeds, times[seeds/2].Seconds(), times[seeds*95/100].Seconds(), times[seeds-1].Seconds())
				})
			}
		}
	}
}

// failoverTime injects a fault into the leader, and returns the time until another server becomes
// leader. It gives up after a minute.
func failoverTime(t *testing.T, protocol string, seed uint64, loss float64, fault sim.Fault) time.Duration {
	w := sim.New(sim.Config{
		Seed:    seed,
		Network: sim.Network{Latency: sim.Uniform(time.Millisecond, 3*time.Millisecond), Loss: loss},
		Disk:    sim.DiskTiming{Sync: sim.Uniform(time.Millisecond, 3*time.Millisecond)},
	})
	config := protocolConfig{servers: []node.ID{1, 2, 3}, cluster: "test", logBytes: defaultMemory / logDivisor}
	for range config.servers {
		w.AddServer(func(env node.Env) node.Handler { return protocols[protocol](env, config, mq.New()) })
	}
	// Start the fault at a random point between two quorum checks.
	start := 10*time.Second + rand.New(rand.NewPCG(seed, 0)).N(quorumTimeout)
	require.NoError(t, w.Run(start), "seed %d", seed)
	former := w.Leader()
	require.NotZero(t, former, "seed %d: no initial leader was elected", seed)

	w.Begin(fault)
	for (w.Leader() == 0 || w.Leader() == former) && w.Now() < start+time.Minute {
		require.NoError(t, w.Run(w.Now()+time.Millisecond), "seed %d", seed)
	}
	return w.Now() - start
}
