package sim

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// idleServers returns a world of idle servers with the given faults and a latency of 1 ms,
// along with its trace.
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
		receivers int           // number of recipients, out of the six other servers
		gap       time.Duration // delay between the messages of one broadcast
		reached   int
		subsets   int // number of possible sets of receivers, all equally likely
	}{
		"three members":      {Schedule{always}, 2, 0, 1, 2},
		"four members":       {Schedule{always}, 3, 0, 2, 3},
		"five members":       {Schedule{always}, 4, 0, 2, 6},
		"single receiver":    {Schedule{BareQuorums{Probability: 1, Quorum: 1}}, 1, 0, 1, 1},
		"quorum of one":      {Schedule{BareQuorums{Probability: 1, Quorum: 1}}, 2, 0, 0, 1},
		"large quorum":       {Schedule{BareQuorums{Probability: 1, Quorum: 4}}, 4, 0, 3, 4},
		"other type":         {Schedule{BareQuorums{Probability: 1, Types: "text"}}, 2, 0, 2, 1},
		"never":              {Schedule{BareQuorums{}}, 2, 0, 2, 1},
		"staggered":          {Schedule{BareQuorums{Probability: 1, Within: Duration(6 * ms)}}, 4, 2 * ms, 2, 6},
		"too far apart":      {Schedule{always}, 4, 2 * ms, 4, 1},
		"one is down":        {Schedule{always, Crash{Target: "S2"}}, 4, 0, 2, 3},
		"one is partitioned": {Schedule{always, Partition{Side: "S2"}}, 4, 0, 2, 3},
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
		for _, subset := range reached[1:] { // skip the first round, in which the fault can't know all recipients of a staggered broadcast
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

func TestBareQuorumsHasNoEffectIfQuorumIsWholeCluster(t *testing.T) {
	w, _ := idleServers(2, BareQuorums{Probability: 1})
	require.NoError(t, w.Run(ms))
	assert.Contains(t, w.Hits()[0].Obstacle, "includes every server")
}

// copiesUnder returns the duplicate messages that S3 receives under the given faults. First, S2
// sends S3 a message that is lost. Then S1 sends S3 the numbers 1 to 100, and each number n
// arrives at n+1 ms.
func copiesUnder(t *testing.T, faults ...Fault) []Event {
	w, trace := idleServers(3, append(faults, Filter{Types: "text", Drop: 1})...)
	sendOneAt(w, us, 2, 3, text("lost"))
	for n := 1; n <= 100; n++ {
		sendOneAt(w, time.Duration(n)*ms, 1, 3, n)
	}
	require.NoError(t, w.Run(time.Second))
	copies := slices.DeleteFunc(trace.of(Delivered), func(e Event) bool { return !e.Duplicate })
	assert.Len(t, trace.of(Delivered), 100+len(copies))
	return copies
}

func TestStragglersArriveJustBeforeOrAfterNewMessages(t *testing.T) {
	offsets, ages := make(map[time.Duration]bool), make(map[int]bool)
	copies := copiesUnder(t, Stragglers{Probability: 1, Among: 3})
	for _, e := range copies {
		next := e.At.Round(ms)
		offsets[e.At-next] = true
		ages[int(next/ms)-1-e.Message.(int)] = true
	}
	assert.Len(t, copies, 99)
	assert.Equal(t, map[time.Duration]bool{-us: true, us: true}, offsets)
	assert.Equal(t, map[int]bool{1: true, 2: true, 3: true}, ages)
}

func TestNumberOfStragglers(t *testing.T) {
	assert.Len(t, copiesUnder(t, Stragglers{Probability: 1, Limit: 7}), 7)
	assert.InDelta(t, 30, len(copiesUnder(t, Stragglers{Probability: 0.3})), 15)
}

func TestStragglersRedeliverLostMessages(t *testing.T) {
	isLost := func(e Event) bool { return e.Peer == 2 && e.Message == text("lost") }
	f := Stragglers{Probability: 1, AnyType: true}
	assert.True(t, slices.ContainsFunc(copiesUnder(t, f), isLost))
	assert.False(t, slices.ContainsFunc(copiesUnder(t, f, Heal{Instant: At(2 * us), Target: "S2+S3"}), isLost))
}
