package comparison

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
)

// TestCauses runs the control experiments. For any seed, each cause must produce a difference, and
// removing the cause must remove most of that difference.
func TestCauses(t *testing.T) {
	testflags.OnlySlow(t) // runs the full number of trials
	for seed := range uint64(2) {
		aspects := []Aspect{failOver, small(t, "partitions", partitions.Trials, "halves", "constrained-election")}
		r, err := Run(t.Context(), Options{Aspects: aspects, Seed: seed + 1})
		require.NoError(t, err)
		var advice []string
		for _, f := range r.Findings() {
			advice = append(advice, fmt.Sprintf("%s: %s; %s", f.Table.Protocols[f.Better], f.What, f.Control.Name))
			good, bad := f.Shares[f.Better], f.Shares[1-f.Better]
			assert.Less(t, 2*math.Abs(float64(f.Control.Share-good)), math.Abs(float64(bad-good)), "the control experiment must remove most of the difference in %s", f.What)
		}
		assert.ElementsMatch(t, []string{
			"Raft: election traffic with a follower behind; Paxos with empty logs",
			"Paxos: availability during the constrained-election partition; Raft if that server is up to date",
			"Paxos: outage with a 100 ms round trip; Raft with only one candidate",
		}, advice, "seed %d", seed+1)
	}
	r, err := Run(t.Context(), Options{Aspects: []Aspect{small(t, "distance", 60, "RTT 200 ms")}, Seed: 1})
	require.NoError(t, err)
	require.Len(t, r.Findings(), 1)
	assert.Equal(t, "Raft with only one candidate", r.Findings()[0].Control.Name)
}

func TestProtocolsAreEquivalentWithStableLeader(t *testing.T) {
	testflags.OnlySlow(t)
	all := tables(t, Options{Seed: 1, Aspects: []Aspect{
		cost, small(t, "load", 3, "64 sessions", "256 sessions", "512 sessions"), small(t, "size", 3, "n=3", "n=9"),
		small(t, "distance", 3, "RTT 400 ms"), small(t, "recovery", 8, "2 s away", "2 s away, snapshots"),
	}})
	for name, table := range all {
		for _, which := range table.Aspect.Cases {
			metric := table.Aspect.results[0].metric
			if a, b := table.Mean(which, metric, 0), table.Mean(which, metric, 1); !math.IsNaN(a) || !math.IsNaN(b) {
				assert.InDelta(t, a, b, study.DefaultMargin*max(a, b), "%s: %s, %s", name, metric, which)
			}
		}
	}
	assert.Zero(t, all["load"].Mean("64 sessions", "refusals per command", 0), "Raft must not treat a reordered message as lost")
}

// A difference leads to a recommendation only if it is statistically significant, affects the
// protocol that the suspected cause predicts, and mostly disappears in the control experiment,
// which removes that cause.
func TestRecommendationRequiresControlExperiment(t *testing.T) {
	a := Aspect{
		Metrics: []Metric{{Name: "latency", Unit: "ms"}}, Cases: []string{"near", "far"}, noun: "distances", typical: "near",
		where: func(which string) string { return "if " + which }, results: []result{{metric: "latency"}},
		experiments: []experiment{{splitVotes, "latency", []string{"far"}}},
	}
	thrice := func(v float64) []float64 { return slices.Repeat([]float64{v}, 3) }
	const undecided = "in 1 of 2 measurements. The result is inconclusive in 1."
	for _, c := range []struct {
		name                 string
		raft, paxos, control []float64
		advice, others       int
		result               string
	}{
		{"confirmed", thrice(40), thrice(20), thrice(22), 1, 0, "in 1 of 2 measurements."},
		{"half of the difference remains", thrice(40), thrice(20), thrice(30), 0, 1, "in 1 of 2 measurements."},
		{"the difference grows", thrice(40), thrice(20), thrice(50), 0, 1, "in 1 of 2 measurements."},
		{"no control", thrice(40), thrice(20), nil, 0, 1, "in 1 of 2 measurements."},
		{"the other protocol is worse", thrice(20), thrice(40), thrice(20), 0, 1, "in 1 of 2 measurements."},
		{"a small gap", thrice(21), thrice(20), thrice(20), 0, 0, "in 2 of 2 measurements."},
		{"one trial", []float64{40}, []float64{20}, thrice(20), 0, 0, undecided},
		{"chance", []float64{20, 70, 30}, thrice(20), thrice(20), 0, 0, undecided},
		{"a measurement is missing", nil, thrice(20), thrice(20), 0, 0, undecided},
	} {
		r := &Report{Tables: []*Table{{Aspect: a, Protocols: []string{"Raft", "Paxos"}, values: map[cell][]float64{
			{"near", "latency", 0}: thrice(5), {"near", "latency", 1}: thrice(5),
			{"far", "latency", 0}: c.raft, {"far", "latency", 1}: c.paxos, {"far" + splitVotes.without, "latency", 0}: c.control,
		}}}}
		s := r.Summary()
		assert.Equal(t, "Raft and Paxos are within 10 % of each other "+c.result, s.Result, c.name)
		require.Len(t, s.Advice, c.advice, c.name)
		require.Len(t, s.Others, c.others, c.name)
		var b strings.Builder
		require.NoError(t, r.WriteSummary(&b))
		assert.Equal(t, c.advice == 1, strings.HasPrefix(b.String(), "Raft and Paxos differ in leader election: Raft's candidates can split the vote."), c.name)
		subtitle := r.Tables[0].confirmedDifference("latency", a.Cases)
		assert.Equal(t, map[int]string{1: "if far, Raft's latency is longer because Raft's candidates can split the vote"}[c.advice], subtitle, c.name)
		assert.Equal(t, c.name == "a small gap", r.Tables[0].equivalence("far", "latency") != "", c.name)
		assert.Contains(t, b.String(), "Limitations: ", c.name)
		for _, word := range []string{"Prefer", "split the vote"} {
			assert.Equal(t, c.advice == 1, strings.Contains(b.String(), word), c.name)
		}
		for _, f := range s.Advice {
			object, err := json.Marshal(f)
			require.NoError(t, err)
			assert.JSONEq(t, `{"better": 1, "what": "latency if far", "values": ["40 ms", "20 ms"], "extent": "in 1 of 2 distances",
				"when": "the round trip is close to the election timeout", "why": "Raft's candidates can split the vote.",
				"source": "Howard and Mortier 2020, §4", "control": {"name": "Raft with only one candidate", "value": "22 ms"}}`, string(object))
			assert.Equal(t, [3]int{100, 50, 55}, [3]int{f.Shares[0], f.Shares[1], f.Control.Share})
		}
	}
}

// A few trials may all miss the split votes, so they cannot show that two elections are equivalent.
func TestFewTrialsDoNotShowEquivalentElections(t *testing.T) {
	for _, c := range []struct {
		aspect Aspect
		metric string
		value  float64
		trials int
		want   study.Verdict
	}{
		{failOver, "outage", 200, 20, study.Undecided},
		{failOver, "outage", 200, failOver.Trials, study.Alike},
		{failOver, "election traffic", 2, 20, study.Undecided},
		{distance, "first answer", 200, 3, study.Undecided},
		{distance, "first answer", 200, distance.trials("RTT 2 ms"), study.Alike},
		{distance, "latency of all", 200, 3, study.Alike},
		{partitions, "available", 70, 6, study.Undecided},
		{partitions, "available", 95, 49, study.Undecided},
		{partitions, "available", 95, partitions.trials(partitions.typical), study.Alike},
	} {
		which, values := c.aspect.typical, slices.Repeat([]float64{c.value}, c.trials)
		table := &Table{Aspect: c.aspect, values: map[cell][]float64{{which, c.metric, 0}: values, {which, c.metric, 1}: values}}
		_, verdict := table.contrast(which, table.resultOf(c.metric))
		assert.Equal(t, c.want, verdict, "%s of %v in %d trials", c.metric, c.value, c.trials)
	}
}

// If multiple cases differ, the report shows the largest difference and labels it as such.
func TestLargestDifferenceIsLabelled(t *testing.T) {
	table := &Table{Aspect: partitions, Protocols: []string{"Raft", "Paxos"}, values: make(map[cell][]float64)}
	for _, which := range partitions.Cases {
		lost := map[string]float64{"bridge": 30, "chained": 60}[which]
		table.values[cell{which, "available", 0}] = slices.Repeat([]float64{100}, partitions.trials(which))
		table.values[cell{which, "available", 1}] = slices.Repeat([]float64{100 - lost}, partitions.trials(which))
	}
	assert.Equal(t, []string{
		"Raft and Paxos are within 10 % of each other in 11 of 13 measurements.",
		"Availability during the chained partition: 100 % with Raft, 40 % with Paxos (in 2 of 13 partitions, largest shown). No known cause explains this difference in these implementations.",
	}, table.Sentences())
}

// A cause must carry the caveat "in these implementations" unless other implementations reproduce its effect.
func TestOnlyUnreproducedCausesCarryCaveat(t *testing.T) {
	for c, qualified := range map[cause]bool{splitVotes: false, upToDateLeader: false, entriesInElections: true} {
		a := Aspect{
			Metrics: []Metric{{Name: "latency", Unit: "ms"}}, Cases: []string{"far"},
			where: func(which string) string { return "if " + which }, results: []result{{metric: "latency"}},
			experiments: []experiment{{c, "latency", []string{"far"}}},
		}
		table := &Table{Aspect: a, Protocols: []string{"Raft", "Paxos"}}
		worse := slices.Index(table.Protocols, c.worse)
		table.values = map[cell][]float64{
			{"far", "latency", worse}:             {40, 40, 40},
			{"far", "latency", 1 - worse}:         {20, 20, 20},
			{"far" + c.without, "latency", worse}: {20, 20, 20},
		}
		s := (&Report{Tables: []*Table{table}}).Summary()
		require.Len(t, s.Advice, 1)
		for _, text := range []string{s.Opening, s.Advice[0].Why, table.Sentences()[2], table.confirmedDifference("latency", a.Cases)} {
			assert.Equal(t, qualified, strings.Contains(text, "in these implementations"), text)
		}
	}
}
