package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// A run that ends early, because the service has recovered, is a prefix of the full-length
// run and includes the whole fault phase.
func TestRunEndsEarlyAfterRecovery(t *testing.T) {
	testflags.OnlySlow(t)
	whole, err := lab.SwarmScenario(map[string]string{"calm": "0s"})
	require.NoError(t, err)
	early, err := lab.SwarmScenario(nil)
	require.NoError(t, err)
	saved := 0
	seeds := uint64(100)
	for seed := range seeds {
		p := lab.Protocols()[seed%2]
		a, b := lab.Run(early, p, seed), lab.Run(whole, p, seed)
		require.Empty(t, a.Violation+b.Violation)
		assert.GreaterOrEqual(t, a.Length, time.Duration(a.Scenario.Config.(lab.Swarm).Duration))
		if a.Length < b.Length-3*time.Second {
			saved++
		}
		require.LessOrEqual(t, len(a.Operations), len(b.Operations))
		for i, o := range a.Operations {
			same := b.Operations[i]
			if o.Ended == a.Length { // still pending when the shorter run ended
				o.Outcome, o.Output, o.Return, o.Ended = same.Outcome, same.Output, same.Return, same.Ended
			}
			require.Equal(t, same, o, "seed %d", seed)
		}
	}
	assert.Greater(t, saved, int(seeds/2))
}

// On a slow network, a correct protocol passes only if the client timeout is long enough.
func TestClientTimeout(t *testing.T) {
	s := lab.Scenario{
		Name: "slow", Servers: 1, Duration: 15 * time.Second, Workload: lab.KeyValueWorkload(1, false),
		Clients: []lab.Load{{Sessions: 1, Think: time.Second}},
		World:   sim.Config{Network: sim.Network{Latency: sim.Constant(1200 * time.Millisecond)}},
	}.WithFaults(nil)
	assert.Empty(t, lab.Run(s, lab.Raft, 1).TooSlow, "the default timeout must scale with the network latency")

	s.Timeout = 2 * time.Second
	assert.Contains(t, lab.Run(s, lab.Raft, 1).TooSlow, "received no response within 2s")

	s.Timeout = 3 * time.Second
	r := lab.Run(s, lab.Raft, 1)
	require.NoError(t, r.Err)
	assert.Empty(t, r.Violation)
	assert.NotEmpty(t, r.Operations)
	assert.Contains(t, r.Configuration(), "timeout: 3s")

	s.Timeout = -time.Second
	assert.ErrorContains(t, lab.Run(s, lab.Raft, 1).Err, "timeout: -1s is negative")
}
