package lab

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// timed returns an operation with the given call and end times, in milliseconds.
func timed(called, ended time.Duration, outcome linearizability.Outcome) Operation {
	o := Operation{Called: called * time.Millisecond, Ended: ended * time.Millisecond}
	o.Outcome = outcome
	return o
}

// lateLeader returns the result of a 1.2 s run whose first leader is elected at 200 ms. One operation
// waits for that election. After the election, an operation starts every 10 ms and takes 5 ms.
func lateLeader() *Result {
	r := &Result{
		Scenario:   Scenario{Duration: 1200 * time.Millisecond},
		Length:     2 * time.Second,
		Leaders:    []Leadership{{At: 200 * time.Millisecond, Leader: 1}},
		Operations: []Operation{timed(0, 220, linearizability.OutcomeOK)},
	}
	for at := time.Duration(200); at < 1200; at += 10 {
		r.Operations = append(r.Operations, timed(at, at+5, linearizability.OutcomeOK))
	}
	return r
}

func TestLatencyExcludesFirstElection(t *testing.T) {
	r := lateLeader()
	s := r.Summary()
	assert.Equal(t, LatencyMs{5, 5, 5, 5}, s.LatencyMs)
	assert.Equal(t, LatencyCounts{Answered: 100, Early: 1}, s.LatencyOf)
	assert.Equal(t, 5.0, *s.GapMs)
	assert.Equal(t, "200 ms", s.FirstLeader())
	assert.Equal(t, 101, s.Operations.OK)
	assert.Equal(t, 200*time.Millisecond, r.Plot().FirstLeader)

	r.Leaders = nil
	s = r.Summary()
	assert.Equal(t, 220.0, s.LatencyMs.Max)
	assert.Equal(t, 205.0, *s.GapMs)
	assert.Nil(t, s.FirstLeaderMs)
}

func TestLongestGapWithoutAnyResponse(t *testing.T) {
	r := lateLeader()
	r.Operations = []Operation{timed(0, 2000, linearizability.OutcomeUnknown)}
	assert.Equal(t, "≥ 1550 ms", r.Summary().Gap(), "the gap lasts from the end of the warm-up, at 450 ms, to the end of the run")
}

func TestUnansweredOperationsCountAsTailLatency(t *testing.T) {
	r := lateLeader()
	for range 10 {
		r.Operations = append(r.Operations, timed(1199, 1200, linearizability.OutcomeUnknown))
	}
	s := r.Summary()
	assert.Equal(t, "5.0 ms", s.Percentile(50))
	assert.Equal(t, "no response", s.Percentile(95))
	assert.Equal(t, "-", s.Percentile(99), "p99 must be omitted, because only one operation ranks above it")
	assert.Equal(t, 5.0, s.LatencyMs.Max, "operations without a response must rank above all others, however soon the run ended")

	r.Messages = &mqjudge.Record{}
	for i := len(r.Operations) - 10; i < len(r.Operations); i++ {
		r.Operations[i].Input = linearizability.Receive{}
	}
	assert.Equal(t, "5.0 ms", r.Summary().Percentile(95), "a receive that is waiting for a message must not count as unanswered")
}

func TestLatencyExcludesOneWayPublishes(t *testing.T) {
	r := &Result{Operations: []Operation{timed(0, 900, linearizability.OutcomeUnknown), timed(0, 40, linearizability.OutcomeOK)}}
	r.Operations[0].Input, r.Operations[1].Input = linearizability.Enqueue{}, linearizability.Dequeue{}
	assert.Equal(t, LatencyCounts{Answered: 1}, r.Summary().LatencyOf)
}

func TestSweepDistributionsAcceptOldSummaryFormat(t *testing.T) {
	var w Sweep
	old := Summary{Operations: OperationCounts{OK: 100}, LatencyMs: LatencyMs{1, 2, 3, 4}}
	old.migrate(nil)
	w.scatter.add(old)
	assert.Equal(t, []float64{2}, w.Spreads()[1].Sorted)
	assert.Empty(t, w.Spreads()[2].Sorted, "100 operations are too few for p99")
}

func TestProtocolsHaveSimilarFaultFreeTailLatency(t *testing.T) {
	s := Scenario{
		Servers:  5,
		World:    sim.Config{Network: sim.Network{Latency: sim.LogNormal(5*time.Millisecond, 0.3)}},
		Workload: KeyValueWorkload(16, false),
		Clients:  []Load{{Rate: 100}},
		Duration: 3 * time.Second,
	}
	for seed := range testflags.Amount[uint64](2, 10) {
		raft, paxos := Run(s, Raft, seed+1).Summary(), Run(s, Paxos, seed+1).Summary()
		assert.InEpsilon(t, paxos.LatencyMs.P95, raft.LatencyMs.P95, 0.15)
		assert.Less(t, raft.LatencyMs.P99, 2*paxos.LatencyMs.P99)
		assert.Less(t, *raft.GapMs, *raft.FirstLeaderMs)
	}
}

func TestQueuePlotIncludesMessageLatencies(t *testing.T) {
	r := lateLeader()
	r.Messages = &mqjudge.Record{Messages: []mqjudge.Trace{
		{Queue: "work", Made: 1, Confirmed: 2, Delivered: 3, Settled: 501, Deliveries: 2},
		{Queue: "work", Made: 1, Confirmed: 2, Delivered: 3},
		{Queue: "work", Made: 1},
		{Queue: "log", Made: 1, Confirmed: 2, Delivered: 4},
	}}
	r.Messages.Messages = append(r.Messages.Messages, mqjudge.Trace{Queue: "work", Value: "a", Made: 1, Confirmed: 2, Delivered: 3})
	r.Operations = []Operation{{Called: 8}} // the consumer crashed before the response arrived
	r.Operations[0].Key, r.Operations[0].Input = "work", linearizability.Acknowledge{Value: "a"}
	r.Operations[0].Outcome = linearizability.OutcomeUnknown
	assert.Equal(t, []data.Operation{
		{Call: 1, Latency: 500, Outcome: data.OK},
		{Call: 1, Latency: r.Length - 1, Outcome: data.Unknown},
		{Call: 1, Latency: 3, Outcome: data.OK},
		{Call: 1, Latency: 7, Outcome: data.OK},
	}, r.Plot().Messages)
}

type labelledCrash struct{ *sim.Crash }

func (labelledCrash) Label() string { return "power cut at leader" }

func TestCustomFaultLabelIncludesServerName(t *testing.T) {
	f := labelledCrash{&sim.Crash{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: sim.Leader}}
	r := Run(Scenario{Clients: []Load{{Rate: 10}}, Duration: 2 * time.Second, Schedule: sim.Schedule{f}}, Raft, 1)
	assert.Equal(t, "power cut at "+sim.Name(r.Leaders[0].Leader)+" (was leader)", r.FaultLabel(f))
	assert.Equal(t, sim.Leader, f.Target)
}

func TestFaultLabelIncludesServerName(t *testing.T) {
	faults := sim.Schedule{
		sim.Crash{Span: sim.Between(0, time.Millisecond), Target: sim.Leader},
		sim.Crash{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: sim.Leader},
		sim.Partition{Span: sim.Between(2*time.Second, 2100*time.Millisecond), Side: sim.Leader},
		sim.Pause{Span: sim.Between(2500*time.Millisecond, 2510*time.Millisecond), Target: "S2"},
	}
	r := Run(Scenario{
		Servers: 3, Workload: KeyValueWorkload(1, false), Clients: []Load{{Rate: 10}}, Duration: 3 * time.Second,
		Faults: func(*rand.Rand, int) sim.Schedule { return faults },
	}, Raft, 1)
	require.GreaterOrEqual(t, len(r.Leaders), 2)
	assert.Regexp(t, `^S\d down$`, r.FaultLabel(faults[0]), "there was no leader yet")
	assert.Equal(t, sim.Name(r.Leaders[0].Leader)+" down (was leader)", r.FaultLabel(faults[1]))
	assert.Equal(t, sim.Name(r.Leaders[1].Leader)+" isolated (was leader)", r.FaultLabel(faults[2]))
	assert.Equal(t, "S2 paused", r.FaultLabel(faults[3]))
}
