package study

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/digits"
	"quorumlab/lab"
	"quorumlab/paxos"
)

// splitVoteRate returns the probability of a split vote among the available servers of a cluster.
// The latency is a fraction of the election timeout range (Ongaro's dissertation §9.2).
func splitVoteRate(servers, available int, latency float64) (rate float64) {
	binomial := func(n, k float64) float64 { return math.Gamma(n+1) / math.Gamma(k+1) / math.Gamma(n-k+1) }
	s := float64(available)
	for k := float64(available - servers/2); k <= s; k++ {
		rate += binomial(s, k) * math.Pow(latency, k) * math.Pow(1-latency, s-k)
	}
	return rate
}

// All servers of a new cluster start their timers together, as the formula assumes. The first
// election has failed if the first leader's term is not 1.
func TestSplitVoteRateMatchesFormula(t *testing.T) {
	testflags.OnlySlow(t)
	assert.InDelta(t, 0.181, splitVoteRate(5, 4, 0.2), 0.001, "the dissertation's example")
	const seeds = 400
	split := MeasureFunc("split votes", "", func(r *lab.Result) float64 {
		if len(r.Leaders) > 0 && r.Leaders[0].Term == 1 {
			return 0
		}
		return 1
	})
	spreads := []time.Duration{20 * ms, 50 * ms, 100 * ms}
	s := mustShorten(t, "steady servers=5 additions=off latency=10ms sync=0s clients=1 think=100ms duration=400ms faults=crash,start=0s,target=S5")
	table := measured(t, Study{Scenario: s, Protocols: onlyRaft, Vary: Vary("election-spread", spreads...), Measure: []Measure{split}, Seeds: seeds})
	for _, spread := range spreads {
		want := splitVoteRate(5, 4, float64(10*ms)/float64(spread))
		got := table.At(lab.Raft, split, spread).Value
		t.Logf("%v: %.3f, formula %.3f", spread, got, want)
		assert.InDelta(t, want, got, 3*math.Sqrt(want*(1-want)/seeds), spread)
	}
}

// The first of s timeouts expires, on average, after 1/(s+1) of the range (dissertation §9.1).
// Paxos has no split votes, so its first election then takes one round trip.
func TestFirstElectionTimeMatchesFormula(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 100
	for _, spread := range []time.Duration{0, 600 * ms} {
		s := mustShorten(t, fmt.Sprint("steady servers=3 additions=off latency=1ms sync=0s clients=1 think=100ms duration=1s election-spread=", spread))
		table := measured(t, Study{Scenario: s, Protocols: []lab.Protocol{lab.Paxos}, Measure: []Measure{FirstLeader}, Seeds: seeds})
		standardError := digits.Milliseconds(spread) * math.Sqrt(3.0/80/seeds)
		assert.InDelta(t, 150+digits.Milliseconds(spread)/4+2, table.At(lab.Paxos, FirstLeader).Value, 3*standardError+1e-9, spread)
	}
}

// Without randomised timeouts, Raft splits its votes forever. The study must report that as a
// measurement, not as a violation.
func TestFixedElectionTimeoutsStallOnlyRaft(t *testing.T) {
	testflags.OnlySlow(t)
	s := mustShorten(t, "steady servers=3 additions=off latency=1ms sync=1ms clients=1 duration=2s election-spread=0s")
	table := measured(t, Study{Scenario: s, Measure: []Measure{Availability, FailedElections}, Seeds: 3})
	assert.Empty(t, table.NoVerdict())
	assert.Zero(t, table.At(lab.Raft, Availability).Value)
	assert.Equal(t, 12.0, table.At(lab.Raft, FailedElections).Value, "an election must fail every 150 ms, not counting the last one")
	assert.Equal(t, 100.0, table.At(lab.Paxos, Availability).Value)
}

// With a slow disk, an election outlasts the timeouts of the other servers.
const slowElections = "steady clients=1 think=1s duration=8s sync=400ms"

// Split votes can harm only Raft, so Paxos must not be slower. This needs a direct test, because the
// single-candidate control experiment would also hide a Paxos pre-vote that admits too many
// competing candidates.
func TestCompetingCandidatesDelayPaxosLessThanRaft(t *testing.T) {
	table := measured(t, Study{Scenario: mustShorten(t, slowElections), Measure: []Measure{FirstLeader}})
	assert.Less(t, table.At(lab.Paxos, FirstLeader).Value, table.At(lab.Raft, FirstLeader).Value)
}

func TestCompetingPaxosCandidatesCountAsOneElection(t *testing.T) {
	lost := MeasureFunc("elections without a leader", "", func(r *lab.Result) float64 {
		won := make(map[uint64]bool)
		var last uint64
		for _, l := range r.Leaders {
			last = (paxos.Ballot(l.Term).Round()-1)/uint64(r.Scenario.Servers) + 1 // each server has its own round
			won[last] = true
		}
		return float64(int(last) - len(won))
	})
	table := measured(t, Study{
		Scenario:  mustShorten(t, slowElections),
		Protocols: []lab.Protocol{lab.Paxos},
		Measure:   []Measure{FailedElections, lost},
	})
	assert.Equal(t, table.At(lab.Paxos, lost).Value, table.At(lab.Paxos, FailedElections).Value)
}

func TestLateLeaderWarningIsOmittedForFirstLeaderMetric(t *testing.T) {
	late := lab.Scenario{Duration: time.Second, Clients: []lab.Load{{Rate: 50}}, Set: map[string]string{"election-timeout": "500ms", "election-spread": "100ms"}}
	report := func(m Measure) string {
		return measured(t, Study{Scenario: late, Measure: []Measure{m}, Seeds: 3}).String()
	}
	assert.Contains(t, report(Throughput), "no leader for their first half")
	assert.NotContains(t, report(FirstLeader), "no leader for their first half")
}

// Without a spread, Raft's servers always time out together and split the vote, whereas Paxos breaks the tie
// by ballot.
func TestPointWithoutAnyElectionSaysSo(t *testing.T) {
	settings := []string{"rate=5", "duration=3s", "latency=7ms", "election-spread=0s"}
	crash := "faults=crash,start=2s,target=leader"
	table := measured(t, Study{Scenario: scenario(t, "steady", append(settings, crash)...), Measure: []Measure{Leaderless}, Seeds: 3})
	assert.Equal(t, noLeader, table.At(lab.Raft, Leaderless).String())
	assert.Positive(t, table.At(lab.Paxos, Leaderless).Value, "Raft's runs must not exclude those of Paxos")
	assert.Contains(t, table.Caption(), "Raft never elected a leader in 3 of 3 runs.")
	assert.NotContains(t, table.Caption(), "node.Leader")
	assert.NotContains(t, table.Caption(), "seeds are excluded")

	table = measured(t, Study{Scenario: scenario(t, "steady", settings...), Measure: []Measure{Availability}, Seeds: 3})
	assert.Contains(t, table.Caption(), "Raft never elected a leader in 3 of 3 runs.")
	assert.Zero(t, table.At(lab.Raft, Availability).Value)
}

// A run whose first election never ends has missed the fault, just like a run whose first election is late.
func TestRunsWithoutAnyElectionAreExcluded(t *testing.T) {
	testflags.OnlySlow(t)
	s := scenario(t, "steady", "rate=5", "duration=8s", "latency=7ms", "servers=5", "election-spread=1ms", "faults=crash,start=4s,target=leader")
	table := measured(t, Study{Scenario: s, Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Leaderless}, Seeds: 40})
	outcomes := table.outcomesAt(0, 0)
	assert.True(t, slices.ContainsFunc(outcomes, func(o *outcome) bool { return o.NeverElected }))
	for _, o := range withLeader(outcomes) {
		assert.False(t, o.NeverElected)
	}
}
