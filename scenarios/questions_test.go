package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// These tests answer the questions at the end of docs/guide/scenarios.md.

var incident = sim.Between(time.Second, 3*time.Second)

// withFaults returns a short scenario with the given faults.
func withFaults(title string, faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{
		Title:    title,
		Seeds:    2,
		Duration: 4 * time.Second,
		Clients:  []lab.Load{{Rate: 20}},
		Schedule: append(sim.Schedule{}, faults...),
	}
}

var leaderChanges = lab.Check("the leader changes", func(t *lab.CheckT, r *lab.Result) {
	assert.Positive(t, r.LeaderChanges())
})

// A leader keeps sending heartbeats while it waits for a sync. A pause models a server whose syncs
// block its main loop.
func TestSlowDiskElections(t *testing.T) {
	t.Run("slow", func(t *testing.T) {
		s := withFaults("The leader's syncs take a second", sim.SlowDisk{Span: incident, Target: sim.Leader, PerSync: sim.Constant(time.Second)})
		s.Expect = []lab.Expectation{lab.LeaderStays(incident), lab.AnswersWithin(incident, 100*time.Millisecond)}
		lab.Test(t, s)
	})
	t.Run("blocking", func(t *testing.T) {
		s := withFaults("A sync blocks the leader", sim.Pause{Span: incident, Target: sim.Leader})
		s.Expect = []lab.Expectation{leaderChanges}
		lab.Test(t, s)
	})
}

// A follower starts an election if a latency spike delays the heartbeats beyond its election timeout.
func TestLatencySpike(t *testing.T) {
	for timeout, expect := range map[string]lab.Expectation{"150ms": leaderChanges, "700ms": lab.LeaderStays(sim.Between(2*time.Second, 0))} {
		t.Run(timeout, func(t *testing.T) {
			spike := sim.SlowNetwork{Span: sim.Between(2*time.Second, 3*time.Second), Target: sim.Leader, Latency: sim.Constant(400 * time.Millisecond)}
			s := withFaults("The leader's links slow down, with an election timeout of "+timeout, spike)
			s.Set = map[string]string{"election-timeout": timeout}
			s.Expect = []lab.Expectation{expect}
			lab.Test(t, s)
		})
	}
}

// Without pre-votes, an isolated follower keeps increasing its term, which later deposes the leader.
func TestRejoiningServer(t *testing.T) {
	for preVote, expect := range map[string]lab.Expectation{"on": lab.LeaderStays(sim.Between(time.Second, 0)), "off": leaderChanges} {
		t.Run(preVote, func(t *testing.T) {
			s := withFaults("A follower rejoins, with pre-vote="+preVote, sim.Partition{Span: incident, Side: sim.Follower})
			s.Set = map[string]string{"pre-vote": preVote}
			s.Expect = []lab.Expectation{expect}
			lab.Test(t, s)
		})
	}
}

// A leader that receives nothing still suppresses elections with its heartbeats, unless it steps down.
func TestOneWayPartition(t *testing.T) {
	later := sim.Between(2*time.Second, 3*time.Second)
	for checkQuorum, expect := range map[string]lab.Expectation{"on": lab.AnswersWithin(later, time.Second), "off": lab.NoAnswersFrom(later, sim.All)} {
		t.Run(checkQuorum, func(t *testing.T) {
			deaf := sim.Filter{Span: incident, From: sim.Followers, To: sim.Leader, Drop: 1}
			s := withFaults("The leader receives nothing from its followers, with check-quorum="+checkQuorum, deaf)
			s.Set = map[string]string{"check-quorum": checkQuorum}
			s.Expect = []lab.Expectation{expect}
			lab.Test(t, s)
		})
	}
}

// The followers need an election timeout to detect a crash, whereas a transfer starts an election immediately.
func TestTransferBeforeRestart(t *testing.T) {
	restart := sim.Crash{Span: sim.Between(2*time.Second, 3*time.Second), Target: "S1"}
	gap := func(t *testing.T, s lab.Scenario, low, high float64) {
		s.Set = map[string]string{"leader": "S1", "rate": "100"}
		s.Expect = []lab.Expectation{lab.Check("the length of the outage", func(t *lab.CheckT, r *lab.Result) {
			assert.Greater(t, *r.Summary().GapMs, low)
			assert.Less(t, *r.Summary().GapMs, high)
		})}
		lab.Test(t, s)
	}
	t.Run("crash", func(t *testing.T) { gap(t, withFaults("The leader restarts", restart), 100, 1000) })
	t.Run("transfer", func(t *testing.T) {
		transfer := sim.Transfer{Instant: sim.At(time.Second), Target: "S2"}
		gap(t, withFaults("The leader transfers leadership, and then restarts", transfer, restart), 0, 100)
	})
}

// A client that gives up cannot know the outcome, because the write may already be in the log.
func TestTimedOutWrite(t *testing.T) {
	scenario := lab.Scenario{Title: "A write takes effect after its client has given up", Timeout: 500 * time.Millisecond}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		end := cluster.Begin(sim.SlowDisk{Target: sim.All, PerSync: sim.Constant(time.Second)})
		assert.False(t, cluster.TryPut("x", "2"))
		end()
		cluster.Wait(2 * time.Second)
		assert.Equal(t, "2", cluster.Get("x"))
	})
}

// S4 joins after S3 has failed. Unless S3 is removed, a majority is three of the four members, so the
// cluster cannot tolerate another failure.
func TestDeadMembersAndQuorum(t *testing.T) {
	later := sim.Between(3*time.Second, 4*time.Second)
	for members, expect := range map[sim.Target]lab.Expectation{
		"S1+S2+S4":    lab.AnswersWithin(later, time.Second),
		"S1+S2+S3+S4": lab.NoAnswersFrom(later, sim.All),
	} {
		t.Run(string(members), func(t *testing.T) {
			s := withFaults("S3 and S2 fail, and the members are "+string(members),
				sim.Crash{Span: sim.Between(500*time.Millisecond, 0), Target: "S3"},
				sim.Membership{Instant: sim.At(1500 * time.Millisecond), Members: members},
				sim.Crash{Span: sim.Between(2500*time.Millisecond, 4*time.Second), Target: "S2"},
			)
			s.Spares = 1
			s.Expect = []lab.Expectation{expect}
			lab.Test(t, s)
		})
	}
}
