package scenarios_test

// These tests check the remedies that docs/reference/terms.md recommends for Paxos on a slow link.

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// paxosWithPatience returns a Paxos whose leader timeout backs off by at most the given factor.
func paxosWithPatience(factor int) lab.Protocol {
	p := lab.Paxos
	p.Name = "patient-paxos"
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		config := paxos.DefaultConfig(servers)
		config.MaxPatience = factor
		config.RedirectUntilElected = true // otherwise, the first request would choose the leader
		return func(env node.Env) node.Handler { return paxos.New(env, config, machine()) }
	}
	return p
}

// gapRange returns the minimum and maximum of the longest response gaps of three runs, in seconds.
func gapRange(t *testing.T, s lab.Scenario, p lab.Protocol) (shortest, longest float64) {
	shortest = time.Hour.Seconds()
	for seed := uint64(1); seed <= 3; seed++ {
		r, err := lab.Measure(s, p, seed, func(*sim.World) {})
		require.NoError(t, err)
		gap := *r.Summary().GapMs / 1000
		shortest, longest = min(shortest, gap), max(longest, gap)
	}
	return shortest, longest
}

func TestRemediesForBurstOnSlowLink(t *testing.T) {
	testflags.OnlySlow(t)
	s := with(t, slowLink(t), "duration=90s")
	addBurst(&s, 70)
	for _, p := range []lab.Protocol{lab.Paxos, paxosWithPatience(8)} {
		shortest, _ := gapRange(t, s, p)
		assert.Greater(t, shortest, 85.0, "%s must not recover without a remedy", p.Name)
	}

	_, longest := gapRange(t, s, paxosWithPatience(64))
	assert.Less(t, longest, 45.0, "with a longer timeout")

	s.Settings.InFlight = 4
	_, longest = gapRange(t, s, lab.Paxos)
	assert.Less(t, longest, 2.0, "with a smaller window")
}

// The no-ops that fill the window after a membership change are a burst too.
func TestSmallWindowShortensJoinOnSlowLink(t *testing.T) {
	testflags.OnlySlow(t)
	s := with(t, lab.Scenario{Clients: []lab.Load{{Sessions: 1, Think: 200 * ms}}}, "read-share=0", "duration=30s",
		"faults=bandwidth,start=0s,bytesPerSecond=10000;membership,at=2s,members=S1+S2+S3+S4")
	shortest, _ := gapRange(t, s, lab.Paxos)
	assert.Greater(t, shortest, 10.0)

	s.Settings.InFlight = 64
	_, longest := gapRange(t, s, lab.Paxos)
	assert.Less(t, longest, 1.0)
}
