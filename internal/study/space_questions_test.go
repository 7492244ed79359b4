package study

// These tests use settings to reproduce published experiments, and compare the results with formulas.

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
	"quorumlab/linearizability"
)

// A write takes four message delays, and each of those messages crosses one of the leader's links.
func TestOnlySlowLeaderLinksIncreaseLatency(t *testing.T) {
	testflags.OnlySlow(t)
	for _, delay := range []time.Duration{ms, 10 * ms} {
		fault := fmt.Sprintf("slow-network,start=0s,target=S2,latency=%v", delay)
		s := mustShorten(t, "steady latency=1ms sync=1ms clients=1 duration=2s faults="+fault)
		table := measured(t, Study{Scenario: s, Vary: Vary("leader", "S1", "S2"), Measure: []Measure{p50}, Seeds: 3})
		for _, p := range lab.Protocols() {
			assert.InDelta(t, 5, table.At(p, p50, "S1").Value, 1e-9)
			assert.InDelta(t, 5+4*digits.Milliseconds(delay), table.At(p, p50, "S2").Value, 1e-9)
		}
	}
}

// In the constrained election scenario, Paxos elects a leader but Raft cannot (Omni-Paxos,
// EuroSys 2023).
func TestConstrainedElectionStopsOnlyRaft(t *testing.T) {
	testflags.OnlySlow(t)
	s := mustShorten(t, "steady clients=2 faults=constrained-election,start=1s,lag=500ms")
	table := measured(t, Study{Scenario: s, Measure: []Measure{LongestGap}, Seeds: 5})
	assert.True(t, table.At(lab.Raft, LongestGap).AtLeast)
	assert.Greater(t, table.At(lab.Raft, LongestGap).Value, 4500.0)
	assert.Less(t, table.At(lab.Paxos, LongestGap).High, 1000.0)
}

// A write takes one round trip to the leader, plus one from the leader to the furthest server in the
// nearest quorum.
func TestLatencyAcrossRegions(t *testing.T) {
	testflags.OnlySlow(t)
	trips := map[string][]float64{"VA": {0, 86, 65, 80, 156}, "JP": {156, 131, 115, 218, 0}} // round-trip times to each region of regions=cloud
	for leader, trip := range trips {
		nearest := slices.Sorted(slices.Values(trip))
		for client, region := range []string{"VA", "CA", "OR", "IR", "JP"} {
			quorum := 1 + client
			line := fmt.Sprintf("steady latency=0s sync=0s rate=10 election-timeout=500ms regions=cloud/%s leader=%s", region, leader)
			table := measured(t, Study{Scenario: mustShorten(t, line), Measure: []Measure{Mean}, Seeds: 3})
			for _, p := range lab.Protocols() {
				assert.InDelta(t, trip[client]+nearest[2], table.At(p, Mean).Value, 1e-9, line)
			}
			table = measured(t, Study{Scenario: mustShorten(t, line), Vary: Vary("write-quorum", quorum), Measure: []Measure{Mean}, Seeds: 3})
			assert.InDelta(t, trip[client]+nearest[quorum-1], table.At(lab.Paxos, Mean, quorum).Value, 1e-9, line)
		}
	}
	s := mustShorten(t, "steady latency=0s sync=0s rate=200 regions=cloud leader=VA")
	table := measured(t, Study{Scenario: s, Measure: []Measure{Mean, Percentile(99)}, Seeds: 4})
	for _, p := range lab.Protocols() {
		assert.InEpsilon(t, 157.4, table.At(p, Mean).Value, 0.02)
		assert.InDelta(t, 236, table.At(p, Percentile(99)).Value, 1e-9)
	}
}

// The expected means are order statistics of eight syncs. The leader's own sync needs no round trip.
func TestSmallerWriteQuorumsReduceLatency(t *testing.T) {
	testflags.OnlySlow(t)
	s := mustShorten(t, "steady servers=8 latency=1ms sync=exponential(2ms) clients=1 think=100ms duration=30s")
	table := measured(t, Study{Scenario: s, Vary: Vary("write-quorum", 5, 4, 2), Measure: []Measure{Mean}, Seeds: 6})
	for quorum, want := range map[int]float64{5: 5.61, 4: 5.11, 2: 4.38} {
		assert.InEpsilon(t, want, table.At(lab.Paxos, Mean, quorum).Value, 0.015)
	}
}

// recoveryTime returns the number of seconds from the end of a stall until the server again responds
// before the client gives up. Each request is sent tries times, one second apart, so the backlog must
// shrink until a request completes within tries seconds. A request waits twice: first behind the
// backlog, and then, for its sync, behind the requests that arrived in the meantime.
func recoveryTime(capacity, rate, stall float64, tries int) float64 {
	n := float64(tries)
	if n*rate >= capacity {
		return math.Inf(1)
	}
	backlog := rate * (n*stall - n*(n-1)/2)
	inTime := n * capacity / (1 + n*rate/capacity)
	return (backlog-inTime)/(capacity-n*rate) + n
}

// This example is from Bronson et al., "Metastable Failures in Distributed Systems" (HotOS 2021). A
// server that can handle 300 requests per second stalls for 10 s. If clients retry after 1 s, the
// server recovers only if the load is below half its capacity.
func TestRetriesCauseMetastableFailure(t *testing.T) {
	testflags.OnlySlow(t)
	recovery := MeasureFunc("recovery", "s", func(r *lab.Result) float64 {
		for _, o := range r.Operations {
			if o.Called > 15*time.Second && o.Outcome == linearizability.OutcomeOK {
				return o.Ended.Seconds() - 15
			}
		}
		return 1000
	})
	s := mustShorten(t, "steady servers=1 cpu=3333us sync=0s client-timeout=1s duration=45s faults=pause,start=5s,end=15s,target=S1")
	rates := []float64{100, 180}
	table := measured(t, Study{
		Scenario: s, Vary: Vary("rate", rates...), By: Vary("retries", 0, 1),
		Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{recovery}, Seeds: 3,
	})
	for _, rate := range rates {
		for retries := range 2 {
			want := min(recoveryTime(300, rate, 10, retries+1), 1000)
			assert.InEpsilon(t, want, table.At(lab.Raft, recovery, rate, retries).Value, 0.15, "%v requests per second, %d retries", rate, retries)
		}
	}
}

// Open-loop clients wait for the first leader before they start, but they must start early enough to
// observe its crash.
func TestOpenLoopClientsObserveEarlyFault(t *testing.T) {
	for _, line := range []string{
		"faults=crash,start=400ms,target=leader duration=2s",
		"faults=crash,start=2s,target=leader duration=6s election-timeout=1s",
		"faults=crash,start=1s,target=leader duration=4s regions=cloud leader=VA",
	} {
		table := whyStudy(t, "steady rate=20 "+line, 3, LongestGap, Leaderless)
		for _, p := range lab.Protocols() {
			assert.Greater(t, table.At(p, LongestGap).Value, 0.7*table.At(p, Leaderless).Value, "%s\n%s", line, table.Numbers())
		}
	}
}

// Without parallel writes, a leader stores a command before replicating it, so a stalled disk on the
// leader stops both protocols, as in issue 503 of HashiCorp's Raft.
func TestStalledLeaderDiskStopsBothPlainProtocols(t *testing.T) {
	const stall = "steady servers=3 clients=2 duration=3s additions=off faults=slow-disk,start=1s,end=2s,perSync=10s,target=leader"
	table := whyStudy(t, stall, 3, LongestGap)
	for _, p := range lab.Protocols() {
		assert.InEpsilon(t, 1000, table.PartAt(p, LongestGap, "disk").Value, 0.05, p.Name)
	}
}

// With FlexibleQuorums, Paxos needs only two of five servers to commit. Raft has no such option.
func TestFlexibleQuorumsLetPaxosLeaderSurviveMajorityCrash(t *testing.T) {
	s := mustShorten(t, "steady leader=S1 clients=1 duration=1s faults=crash,start=500ms,end=900ms,target=S3+S4+S5")
	s.Settings.FlexibleQuorums = true
	table := measured(t, Study{Scenario: s, Measure: []Measure{Leaderless}, Seeds: 3})
	assert.Zero(t, table.At(lab.Paxos, Leaderless).Value)
	assert.GreaterOrEqual(t, table.At(lab.Raft, Leaderless).Value, 400.0)
}

// A value crosses two links: from the client to the leader, and from the leader to a follower.
func TestLargeValuesAddTransmissionDelay(t *testing.T) {
	s := mustShorten(t, "steady servers=3 latency=1ms sync=1ms clients=1 read-share=0 duration=600ms faults=bandwidth,start=0s,bytesPerSecond=1000000")
	table := measured(t, Study{Scenario: s, Vary: Vary("value-size", 100, 3100), Measure: []Measure{p50}, Seeds: 3})
	for _, p := range lab.Protocols() {
		assert.InDelta(t, 2*3, table.At(p, p50, 3100).Value-table.At(p, p50, 100).Value, 0.02)
	}
}

// By Little's law, if a follower learns of each commit later by some delay, its lag increases by the
// request rate times that delay.
func TestFollowerLagIsRateTimesDelay(t *testing.T) {
	testflags.OnlySlow(t)
	const near, far = "A+A+B/A:2ms", "A+A+B/A:82ms"
	s := mustShorten(t, "steady servers=3 latency=1ms sync=1ms leader=S1 rate=500 duration=4s")
	table := measured(t, Study{Scenario: s, Vary: Vary("regions", near, far), Measure: []Measure{FollowerLag}, Seeds: 3})
	for _, p := range lab.Protocols() {
		assert.InEpsilon(t, 500*0.04, table.At(p, FollowerLag, far).Value-table.At(p, FollowerLag, near).Value, 0.1)
	}
}
