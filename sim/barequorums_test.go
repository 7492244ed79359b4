package sim

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// idleServers returns a world with some faults, in which each message takes a millisecond.
func idleServers(count int, faults ...Fault) (*World, *recording) {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}})
	for range count {
		w.AddServer(idle)
	}
	w.Inject(faults)
	return w, observed(w)
}

func sendOneAt(w *World, at time.Duration, from, to node.ID, m node.Message) {
	callAt(w, at, from, func(env node.Env) { env.Send(to, m) })
}

func TestBareQuorums(t *testing.T) {
	const rounds = 300
	always := BareQuorums{Probability: 1}
	for name, c := range map[string]struct {
		faults    Schedule
		receivers int           // of the six other machines
		gap       time.Duration // between the messages of a broadcast
		reached   int
		subsets   int // that can be reached; all are equally likely
	}{
		"three members": {Schedule{always}, 2, 0, 1, 2},
		"four members":  {Schedule{always}, 3, 0, 2, 3},
		"five members":  {Schedule{always}, 4, 0, 2, 6},
		"answer":        {Schedule{BareQuorums{Probability: 1, Quorum: 1}}, 1, 0, 1, 1},
		"only sender":   {Schedule{BareQuorums{Probability: 1, Quorum: 1}}, 2, 0, 0, 1},
		"large quorum":  {Schedule{BareQuorums{Probability: 1, Quorum: 4}}, 4, 0, 3, 4},
		"other type":    {Schedule{BareQuorums{Probability: 1, Types: "text"}}, 2, 0, 2, 1},
		"never":         {Schedule{BareQuorums{}}, 2, 0, 2, 1},
		"staggered":     {Schedule{BareQuorums{Probability: 1, Within: Duration(6 * ms)}}, 4, 2 * ms, 2, 6},
		"too far apart": {Schedule{always}, 4, 2 * ms, 4, 1},
		"one is down":   {Schedule{always, Crash{Target: "S2"}}, 4, 0, 2, 3},
		"one is cut":    {Schedule{always, Partition{Side: "S2"}}, 4, 0, 2, 3},
	} {
		w, trace := idleServers(7, c.faults...)
		for round := range rounds + 1 {
			for i := range c.receivers {
				sendOneAt(w, time.Duration(round+1)*20*ms+time.Duration(i)*c.gap, 1, node.ID(i+2), round)
			}
		}
		require.NoError(t, w.Run(time.Minute))
		reached := make([][]byte, rounds+1)
		for _, e := range trace.of(Delivered) {
			round := e.Message.(int)
			reached[round] = append(reached[round], byte(e.Machine))
		}
		counts := make(map[string]int)
		for _, subset := range reached[1:] { // the first staggered broadcast can't be foreseen
			require.Len(t, subset, c.reached, name)
			counts[string(subset)]++
		}
		assert.Len(t, counts, c.subsets, name)
		p := 1 / float64(c.subsets)
		for _, count := range counts {
			assert.InDelta(t, rounds*p, count, 4*math.Sqrt(rounds*p*(1-p)), name)
		}
	}
}

func TestBareQuorumsNeedAServerToLeaveOut(t *testing.T) {
	w, _ := idleServers(2, BareQuorums{Probability: 1})
	require.NoError(t, w.Run(ms))
	assert.Contains(t, w.Hits()[0].Obstacle, "includes every server")
}
