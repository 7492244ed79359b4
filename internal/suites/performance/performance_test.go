package performance_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/golden"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

const (
	defaults = "servers=3 rate=200 duration=4s "
	halfFull = "value-size=1024 faults=bandwidth,start=0s,bytesPerSecond=250000 "
	busy     = "value-size=1024 faults=bandwidth,start=0s,bytesPerSecond=165000 "

	largeWrites = "leader=S1 duration=6s rate=50 read-share=0 value-size=2048 "
	limited     = largeWrites + "faults=bandwidth,start=0s,bytesPerSecond=500000;"
	lagAndCrash = "crash,start=3s,target=S1;partition,start=500ms,end=3s,side=S3"

	heavyLoss = "filter,start=0s,from=all,to=all,drop=0.2"

	// warmUp excludes the requests that wait for the first election.
	warmUp = time.Second
)

// benchmark is a row of the table. Its settings override the defaults.
type benchmark struct{ name, settings string }

// In these cases, the tail latency depends on retransmission rather than on client timeouts. After
// S2 crashes, every commit needs S3, so clients wait until S3 has caught up.
var (
	lossyServers = benchmark{"20% loss between servers", "rate=300 faults=" + heavyLoss}

	returningFollower = benchmark{
		"follower returns, limited link, quorum reads",
		"leader=S1 duration=6s rate=500 latency=20ms reads=quorum read-share=0.95 value-size=1024 " +
			"faults=bandwidth,start=0s,bytesPerSecond=1000000;crash,start=1s,end=3s,target=S3;crash,start=3300ms,target=S2",
	}
	wipedFollower = benchmark{
		"follower wiped, busy leader",
		"leader=S1 rate=500 latency=5ms faults=wipe,start=1s,end=1100ms,target=S3;crash,start=3s,target=S2",
	}
)

var steady = []benchmark{
	// Latency and jitter.
	{"LAN", ""},
	{"LAN, 5 servers", "servers=5"},
	{"LAN, no batching", "batching=off rate=400"},
	{"WAN", "latency=40ms"},
	{"WAN, jitter", "latency=normal(40ms,4ms)"},
	{"WAN, jitter, 5 servers", "latency=normal(40ms,4ms) servers=5"},
	{"WAN, high jitter", "latency=normal(40ms,12ms)"},
	{"skewed latency", "latency=lognormal(10ms,0.5)"},
	{"jitter, high rate", "latency=normal(20ms,4ms) rate=2000 duration=1500ms"},
	{"jitter, quorum reads", "latency=normal(20ms,4ms) reads=quorum"},
	{"jitter, no reorder buffer", "latency=normal(20ms,4ms) reorder-buffer=off"},
	{"jitter, no pipelining", "latency=normal(20ms,4ms) pipelining=off"},

	// CPU cost.
	{"CPU", "cpu=500us rate=550"},
	{"CPU, no batching", "cpu=500us rate=550 batching=off latency=10ms"},
	{"CPU, jitter", "cpu=500us rate=550 latency=lognormal(10ms,0.3)"},
	{"CPU, jitter, no batching", "cpu=500us rate=550 batching=off latency=lognormal(10ms,0.3)"},
	{"CPU, high jitter, no batching", "cpu=500us rate=400 batching=off latency=lognormal(20ms,0.5)"},
	{"CPU, jitter, fast heartbeats", "cpu=500us rate=550 batching=off latency=lognormal(10ms,0.3) heartbeat=10ms"},
	{"CPU, jitter, 5 servers", "cpu=500us rate=300 batching=off latency=lognormal(10ms,0.3) servers=5"},

	// Limited bandwidth.
	{"half-full link", halfFull + "latency=40ms"},
	{"half-full link, jitter", halfFull + "latency=normal(40ms,4ms)"},
	{"half-full link, high jitter", halfFull + "latency=normal(40ms,12ms)"},
	{"half-full link, jitter, quorum reads", halfFull + "latency=normal(20ms,4ms) reads=quorum"},
	{"half-full link, jitter, CPU", halfFull + "latency=lognormal(10ms,0.3) cpu=1ms"},
	{"busy link", busy + "latency=5ms"},
	{"busy link, jitter", busy + "latency=lognormal(10ms,0.3)"},

	// Message loss.
	{"LAN, 1% loss", "loss=0.01"},
	{"LAN, 5% loss", "loss=0.05"},
	{"LAN, 20% loss, 5 servers", "loss=0.2 servers=5 rate=100"},
	{"LAN, 5% loss, low rate", "loss=0.05 rate=20 duration=20s"},
	{"WAN, 1% loss", "loss=0.01 latency=40ms"},
	{"WAN, jitter, 5% loss", "loss=0.05 latency=normal(40ms,4ms)"},
	{"WAN, 20% loss", "loss=0.2 latency=20ms"},
	{"CPU, jitter, 1% loss", "loss=0.01 cpu=500us rate=450 batching=off latency=lognormal(10ms,0.3)"},
	{"5% loss between servers", "latency=5ms faults=filter,start=0s,from=all,to=all,drop=0.05"},
	lossyServers,
	{"2% loss, follower down", "latency=5ms leader=S1 faults=filter,start=0s,from=all,to=all,drop=0.02;crash,start=500ms,target=S3"},

	// Message loss and limited bandwidth.
	{"half-full link, jitter, 1% loss", halfFull + "loss=0.01 latency=normal(40ms,4ms)"},
	{"half-full link, 5% loss", halfFull + "loss=0.05 latency=10ms"},
	{"half-full link, 20% loss between servers", "duration=10s " + strings.TrimSpace(halfFull) + ";" + heavyLoss},
	{"busy link, 1% loss", busy + "loss=0.01 latency=5ms"},

	// Catch-up.
	returningFollower,
	wipedFollower,
}

var failovers = []benchmark{
	{"crash", largeWrites + "faults=crash,start=3s,target=S1"},
	{"crash, lagging follower", largeWrites + "faults=" + lagAndCrash},
	{"crash, lagging follower, WAN", largeWrites + "latency=20ms faults=" + lagAndCrash},
	{"crash, lagging follower, limited link", limited + lagAndCrash},
	{"crash, lagging follower, limited link, 5% loss", limited + lagAndCrash + " loss=0.05"},
	{"crash, 2 of 5 lagging, limited link", limited + lagAndCrash + "+S4 servers=5"},
	{"leader returns, limited link", limited + "partition,start=3s,end=4s,side=S1"},
}

const heading = `Virtual times in ms, for the requests after the first second of all seeds together.
The outage is the mean of each run's longest response gap, and kB is the mean traffic of a run.
A percentile is +Inf if it falls among the requests that received no response.
To regenerate: QUORUMLAB_SLOW=1 go test ./internal/suites/performance -update

`

func TestPerformance(t *testing.T) {
	testflags.OnlySlow(t)
	const row = "%-48s %-6s %8s %8s %7s %7s\n"
	table := heading + fmt.Sprintf(row, "case", "", "median", "p99", "outage", "kB")
	for _, b := range slices.Concat(steady, failovers) {
		isFailover := slices.Contains(failovers, b)
		seeds := 10
		if isFailover { // a run contains many requests, but only one failover
			seeds = 60
		}
		for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
			m := b.measure(t, p, seeds)
			outage := "-"
			if isFailover {
				outage = fmt.Sprintf("%.0f", m.gapsMs/float64(seeds))
			}
			table += fmt.Sprintf(row, b.name, p.Family, m.percentile(50), m.percentile(99), outage, fmt.Sprint(m.bytes/seeds/1000))
		}
	}
	golden.Check(t, "performance", table)
}

// This test enforces a limit that, unlike the golden table, cannot be changed accidentally with -update.
func TestRetransmissionFavoursNeitherProtocol(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds, maxRatio = 10, 1.5
	for _, b := range []benchmark{lossyServers, returningFollower, wipedFollower} {
		t.Run(b.name, func(t *testing.T) {
			raft := b.measure(t, lab.Raft, seeds).percentileMs(99)
			paxos := b.measure(t, lab.Paxos, seeds).percentileMs(99)
			require.Less(t, max(raft, paxos), maxRatio*min(raft, paxos), "p99: Raft %.1f ms, Paxos %.1f ms", raft, paxos)
		})
	}
}

// totals contains the measurements of all seeds.
type totals struct {
	latenciesMs []float64 // sorted; infinite for a request without a response
	gapsMs      float64
	bytes       int
}

func (b benchmark) measure(t *testing.T, p lab.Protocol, seeds int) (sum totals) {
	s, err := lab.Scenario{}.With(strings.Fields(defaults)...)
	require.NoError(t, err)
	s, err = s.With(strings.Fields(b.settings)...)
	require.NoError(t, err, b.name)
	for seed := range uint64(seeds) {
		r, err := lab.Measure(s, p, seed+1, func(*sim.World) {})
		require.NoError(t, err, "%s, %s, seed %d", b.name, p.Name, seed+1)
		sum.bytes += r.Stats.BytesSent
		sum.gapsMs += *r.Summary().GapMs
		for _, o := range r.Operations {
			switch {
			case o.Called < warmUp:
			case o.Outcome == linearizability.OutcomeUnknown:
				sum.latenciesMs = append(sum.latenciesMs, math.Inf(1))
			default:
				sum.latenciesMs = append(sum.latenciesMs, float64(o.Latency())/float64(time.Millisecond))
			}
		}
	}
	slices.Sort(sum.latenciesMs)
	return sum
}

func (m totals) percentile(percent int) string {
	return fmt.Sprintf("%.1f", m.percentileMs(percent))
}

func (m totals) percentileMs(percent int) float64 {
	return m.latenciesMs[len(m.latenciesMs)*percent/100]
}
