package scenarios_test

// Each of these studies answers one question about consensus. The docs/gallery page shows them with
// their figures. Each test's comment consists of the question and the answer on that page, and the
// test verifies its claims.

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// Why is Raft's election sometimes twice as long?
//
// After the leader of a three-server Raft cluster crashes, both survivors may become candidates at
// nearly the same time, and must then wait for another timeout. With a latency of 20 ms, this split
// vote occurs in 131 of 500 runs. In Paxos, the higher ballot simply wins.
func TestGalleryElection(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario:     with(t, lab.Scenario{Clients: []lab.Load{{Rate: 20}}}, "faults=crash,start=1s,end=3s,target=leader", "duration=4s"),
		Vary:         comparison.Vary("latency", 1*ms, 10*ms, 20*ms),
		Measure:      []comparison.Measure{comparison.Leaderless},
		Why:          true,
		Distribution: true,
		Timeline:     true,
		Seeds:        500,
	})
	percentile := func(p lab.Protocol, percent float64) float64 {
		return results.Percentile(p, comparison.Leaderless, percent, 20*ms).Value
	}
	assert.InEpsilon(t, percentile(lab.Paxos, 50), percentile(lab.Raft, 50), 0.1)
	assert.InDelta(t, 2, percentile(lab.Raft, 90)/percentile(lab.Raft, 50), 0.4)
	assert.Greater(t, results.Part(lab.Raft, comparison.Leaderless, "split votes", 20*ms).Value, 50.0)
	assert.Zero(t, results.Part(lab.Paxos, comparison.Leaderless, "split votes", 20*ms).Value)
}

// Which partition stops Raft but not Paxos?
//
// In the constrained election, only one server can still reach a majority, and its log is out of
// date. Raft's voters reject that server, so there is no leader until the network partition heals.
// Paxos elects the server, which learns the missing commands from the promises.
func TestGalleryPartitions(t *testing.T) {
	const (
		isolated    = "shape,start=1s,end=4s,name=isolate-leader"
		oneQuorum   = "shape,start=1s,end=4s,name=quorum-loss"
		constrained = "constrained-election,start=1s,end=4s,lag=500ms"
	)
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "clients=2", "duration=5s"),
		Vary:     comparison.Vary("faults", isolated, oneQuorum, constrained),
		Measure:  []comparison.Measure{comparison.LongestGap},
		Why:      true,
		Seeds:    100,
	})
	for _, p := range lab.Protocols() {
		assert.Less(t, results.At(p, comparison.LongestGap, isolated).Value, 1000.0)
		assert.Less(t, results.At(p, comparison.LongestGap, oneQuorum).Value, 1000.0)
	}
	assert.Greater(t, results.At(lab.Raft, comparison.LongestGap, constrained).Value, 2500.0)
	assert.Greater(t, results.Part(lab.Raft, comparison.LongestGap, "failed pre-votes", constrained).Value, 2000.0)
	assert.Less(t, results.At(lab.Paxos, comparison.LongestGap, constrained).Value, 1000.0)
}

// Why does a burst of writes stop Paxos for longer than Raft?
//
// One follower is down, and the link to the other carries 100 kB/s. A burst of ten or more writes of
// 4,000 bytes blocks that link for so long that the leader steps down. Raft's votes are small and
// its follower keeps the entries, so its outage lasts about as long as the transmission: 2 s for 50
// writes. A Paxos promise contains every uncommitted value, so ballots fail until the timeouts have
// backed off, which takes at least 12 s for the same burst. In our implementation, retransmitted
// promises add to that delay. With 60 writes, the uncommitted values outlast the longest timeout of
// 2.4 s, and Paxos elects no leader in the remaining 38 s of these runs. The remedy is
// [a smaller window or a longer timeout](../reference/terms.md#differences-between-the-protocols).
func TestGalleryBurst(t *testing.T) {
	results := gallery(t, comparison.Study{
		Title:    "On a slow link, Raft recovers from a burst much sooner than Paxos",
		Subtitle: "After 60 writes, clients wait for 2705 ms with Raft, and for at least 39455 ms with Paxos",
		Scenario: slowLink(t),
		Vary:     comparison.VaryFunc("writes in the burst", addBurst, 5, 10, 20, 30, 40, 50, 60),
		Measure:  []comparison.Measure{comparison.LongestGap},
		Formulas: []comparison.Formula{{
			Name: "time to send the burst", Measure: comparison.LongestGap,
			At: func(writes float64) float64 { return writes * 4000 / 100_000 * 1000 },
		}},
		Seeds: 20,
	})
	gap := func(p lab.Protocol, writes int) float64 { return results.At(p, comparison.LongestGap, writes).Value }
	assert.InEpsilon(t, gap(lab.Raft, 5), gap(lab.Paxos, 5), 0.1)
	assert.InEpsilon(t, 2000, gap(lab.Raft, 50), 0.25)
	assert.InEpsilon(t, 2400, gap(lab.Raft, 60), 0.25)
	assert.Greater(t, gap(lab.Paxos, 10), 5*gap(lab.Raft, 10))
	assert.InEpsilon(t, 12_000, results.Percentile(lab.Paxos, comparison.LongestGap, 0, 50).Value, 0.1)
	assert.Greater(t, results.At(lab.Paxos, comparison.LongestGap, 60).Low, 38_000.0, "the outage must last until the run ends")
}

// slowLink returns a cluster in which every commit needs a link of 100 kB/s.
func slowLink(t *testing.T) lab.Scenario {
	return with(t, lab.Scenario{Clients: []lab.Load{{Rate: 2}}},
		"leader=S1", "latency=1ms", "read-share=0", "value-size=4000", "duration=40s",
		"faults=crash,start=500ms,target=S3;bandwidth,start=0s,target=S2,bytesPerSecond=100000")
}

// addBurst adds a client that issues the given number of writes at the same time.
func addBurst(s *lab.Scenario, writes int) {
	calls := make([]lab.Call, writes)
	for i := range calls {
		calls[i] = lab.Call{At: 2 * time.Second, Number: i + 1}
	}
	s.Clients = append(slices.Clone(s.Clients), lab.Load{Calls: calls})
}

// Where does a request's time go, in one data centre and across five regions?
//
// Within one data centre, the 2 ms disk sync dominates write latency. Across five regions, nearly
// all of the latency comes from two round trips: one from the client to the leader, and one from
// the leader to the nearest majority.
func TestGalleryDistance(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "latency=100us", "sync=2ms", "cpu=20us", "leader=S1", "rate=20", "duration=10s"),
		Vary:     comparison.Vary("regions", "none", "cloud"),
		Measure:  []comparison.Measure{comparison.Mean},
		Why:      true,
	})
	for _, p := range lab.Protocols() {
		fraction := func(part, regions string) float64 {
			return results.Part(p, comparison.Mean, part, regions).Value / results.At(p, comparison.Mean, regions).Value
		}
		assert.Greater(t, fraction("disk", "none"), 0.75)
		assert.Less(t, fraction("disk", "cloud"), 0.02)
		assert.Greater(t, fraction("network", "cloud"), 0.97)
		assert.InEpsilon(t, 157.4, results.Part(p, comparison.Mean, "network", "cloud").Value, 0.05)
	}
}

// Where does it saturate?
//
// Without batching, the leader of a three-server cluster processes three messages per command. If
// each message takes 0.2 ms of CPU time, throughput saturates at 1,667 commands per second, and
// adding clients only increases latency.
func TestGallerySaturation(t *testing.T) {
	results := gallery(t, comparison.Study{
		Subtitle: "Throughput saturates at 1665 operations/s, after which more clients only add latency",
		Scenario: with(t, lab.Scenario{}, "cpu=200us", "sync=100us", "think=0s", "batching=off", "duration=1s"),
		Vary:     comparison.Vary("clients", 1, 2, 4, 8, 16, 32, 64),
		Measure:  []comparison.Measure{comparison.Throughput, comparison.P50},
		Formulas: []comparison.Formula{{
			Name: "leader's CPU limit", Measure: comparison.Throughput,
			At: func(float64) float64 { return 1 / (3 * 0.0002) },
		}},
		Seeds: 10,
	})
	for _, p := range lab.Protocols() {
		assert.InEpsilon(t, 1667, results.At(p, comparison.Throughput, 32).Value, 0.03)
		assert.InEpsilon(t, 1667, results.At(p, comparison.Throughput, 64).Value, 0.03)
		assert.InEpsilon(t, 2*results.At(p, comparison.P50, 32).Value, results.At(p, comparison.P50, 64).Value, 0.05)
	}
}

// Why does a slow leader hurt, and a slow follower not?
//
// A write waits for four messages that cross the leader's links, so adding 10 ms to those links
// adds 40 ms to the write. Slowing down one follower has no effect, because the leader waits only
// for the fastest majority.
func TestGallerySlowLeader(t *testing.T) {
	const (
		follower = "slow-network,start=500ms,latency=10ms,target=follower"
		leader   = "slow-network,start=500ms,latency=10ms,target=leader"
	)
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "latency=1ms", "sync=1ms", "rate=30", "duration=3s"),
		Vary:     comparison.Vary("faults", "none", follower, leader),
		Measure:  []comparison.Measure{comparison.P50},
		Why:      true,
	})
	for _, p := range lab.Protocols() {
		assert.InDelta(t, 5, results.At(p, comparison.P50, "none").Value, 1e-9)
		assert.InDelta(t, 5, results.At(p, comparison.P50, follower).Value, 1e-9)
		assert.InDelta(t, 45, results.At(p, comparison.P50, leader).Value, 1e-9)
		assert.InDelta(t, 44, results.Part(p, comparison.P50, "network", leader).Value, 1e-6)
	}
}

// When do retries keep a cluster down after the fault has ended?
//
// The figure shows a cluster three seconds after a brief pause of all servers. If client retries
// push the load above the leader's capacity of 500 messages per second, responses keep arriving too
// late and the retries never stop. This is a metastable failure.
func TestGalleryRetries(t *testing.T) {
	goodput := comparison.MeasureFunc("goodput 3 s after the fault", "requests/s", func(r *lab.Result) float64 {
		return answeredPerSecond(r, 4800*ms)
	})
	stall := with(t, lab.Scenario{}, "faults=pause,start=1s,end=1.8s,target=all", "duration=6.3s")
	results := gallery(t, comparison.Study{
		Scenario:  with(t, stall, "cpu=2ms", "batching=off", "client-timeout=200ms"),
		Vary:      comparison.Vary("rate", 40, 70, 100, 130),
		By:        comparison.Vary("retries", 0, 1, 3),
		Measure:   []comparison.Measure{goodput},
		Protocols: []lab.Protocol{lab.Raft},
	})
	for _, rate := range []float64{40, 70, 100, 130} {
		for _, retries := range []float64{0, 1, 3} {
			fraction := results.At(lab.Raft, goodput, rate, retries).Value / rate
			assert.Equal(t, rate*(3+retries) < 500, fraction > 0.5, "%v of %v requests/s completed with %v retries", fraction, rate, retries)
		}
	}
}

// What does a smaller quorum buy, and what does it cost?
//
// A smaller write quorum makes writes faster, but requires more servers for an election. With two
// of five servers down, including the leader, only a write quorum of three keeps the cluster
// available: a smaller quorum prevents elections, and a larger quorum prevents commits.
func TestGalleryQuorums(t *testing.T) {
	crash := with(t, lab.Scenario{Servers: 5}, "faults=crash,start=3s,end=5s,target=leader-minority", "duration=6s")
	results := gallery(t, comparison.Study{
		Scenario:  with(t, crash, "latency=1ms", "sync=exponential(2ms)", "clients=1"),
		Vary:      comparison.Vary("write-quorum", 1, 2, 3, 4, 5),
		Measure:   []comparison.Measure{comparison.P50, comparison.LongestGap},
		Protocols: []lab.Protocol{lab.Paxos},
		Why:       true,
	})
	for _, quorum := range []int{1, 2, 3, 4} {
		assert.Less(t, results.At(lab.Paxos, comparison.P50, quorum).Value, results.At(lab.Paxos, comparison.P50, quorum+1).Value)
	}
	for _, quorum := range []int{1, 2, 4, 5} {
		assert.Greater(t, results.At(lab.Paxos, comparison.LongestGap, quorum).Value, 1900.0)
	}
	assert.Less(t, results.At(lab.Paxos, comparison.LongestGap, 3).Value, 1000.0)
}

// Where should the leader be, among five regions?
//
// With servers and clients in Virginia, California, Oregon, Ireland and Japan, the mean latency is
// about 140 ms if the leader is in Oregon, and almost twice as high if it is in Ireland or Japan.
func TestGalleryLeaderRegion(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "regions=cloud", "rate=20", "duration=10s"),
		Vary:     comparison.Vary("leader", "OR", "VA", "CA", "IR", "JP"),
		Measure:  []comparison.Measure{comparison.Mean},
	})
	for _, p := range lab.Protocols() {
		best := results.At(p, comparison.Mean, "OR").Value
		assert.InEpsilon(t, 140, best, 0.07)
		assert.InDelta(t, 1.85, results.At(p, comparison.Mean, "IR").Value/best, 0.15)
		assert.InDelta(t, 1.85, results.At(p, comparison.Mean, "JP").Value/best, 0.15)
	}
}

// Which election timeout is best?
//
// A long election timeout is slow to detect a crash, while a timeout shorter than the 20 ms round
// trip causes failed or unnecessary elections.
func TestGalleryElectionTimeout(t *testing.T) {
	crash := lab.Scenario{Servers: 5, Duration: 3 * time.Second, Faults: leaderCrashesAt(1500 * ms)}
	results := gallery(t, comparison.Study{
		Scenario: with(t, crash, "latency=lognormal(10ms,0.3)", "additions=off", "backoff=on", "clients=2"),
		Vary:     comparison.Vary("election-timeout", 10*ms, 20*ms, 40*ms, 80*ms, 160*ms, 320*ms),
		Measure:  []comparison.Measure{comparison.Leaderless, comparison.Elections},
		Seeds:    40,
	})
	for _, p := range lab.Protocols() {
		best := results.At(p, comparison.Leaderless, 40*ms).Value
		assert.Less(t, best, results.At(p, comparison.Leaderless, 10*ms).Value)
		assert.Less(t, best, results.At(p, comparison.Leaderless, 320*ms).Value)
		assert.Greater(t, results.At(p, comparison.Elections, 10*ms).Value, results.At(p, comparison.Elections, 320*ms).Value)
	}
}

// How available are 3, 5 and 7 servers?
//
// If each server is down 20% of the time, a seven-server cluster is more available than a
// three-server cluster. Availability is always lower than the probability that a majority is up,
// because each leader crash also requires an election.
func TestGalleryAvailability(t *testing.T) {
	const length = 40 * time.Second
	results := gallery(t, comparison.Study{
		Scenario: lab.Scenario{
			Clients:  []lab.Load{{Sessions: 1, Think: 30 * ms}},
			Faults:   independentCrashes(4*time.Second, time.Second, length),
			Duration: length,
		},
		Vary:    comparison.Vary("servers", 3, 5, 7),
		Measure: []comparison.Measure{comparison.Availability},
		Formulas: []comparison.Formula{{
			Name: "P(a majority is up)", Measure: comparison.Availability,
			At: func(n float64) float64 { return 100 * binomialTail(int(n), 0.8, int(n)/2+1) },
		}},
	})
	for _, p := range lab.Protocols() {
		assert.Greater(t, results.At(p, comparison.Availability, 7).Value, results.At(p, comparison.Availability, 3).Value)
		for _, n := range []int{3, 5, 7} {
			assert.Less(t, results.At(p, comparison.Availability, n).Value, 100*binomialTail(n, 0.8, n/2+1))
		}
	}
}

// What does a read cost?
//
// A read through the log waits for four 1 ms messages and a 1 ms disk sync. A quorum read avoids
// only the sync. With a read lease, the leader responds without contacting any other server, so a
// read takes 2 ms.
func TestGalleryReads(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "read-share=100%", "latency=1ms", "sync=1ms", "rate=50", "duration=3s"),
		Vary:     comparison.Vary("reads", "log", "quorum", "lease"),
		Measure:  []comparison.Measure{comparison.P50, comparison.Messages},
	})
	for _, p := range lab.Protocols() {
		assert.InDelta(t, 5, results.At(p, comparison.P50, "log").Value, 1e-9)
		assert.InDelta(t, 4, results.At(p, comparison.P50, "quorum").Value, 1e-9)
		assert.InDelta(t, 2, results.At(p, comparison.P50, "lease").Value, 1e-9)
		assert.InDelta(t, 8, results.At(p, comparison.Messages, "quorum").Value, 0.1)
		assert.Zero(t, results.At(p, comparison.Messages, "lease").Value)
	}
}

// answeredPerSecond returns the number of successful requests per second, counting only requests
// issued at or after from.
func answeredPerSecond(r *lab.Result, from time.Duration) float64 {
	answered := 0.0
	for _, o := range r.Operations {
		if o.Called >= from && o.Outcome == linearizability.OutcomeOK {
			answered++
		}
	}
	return answered / (r.Scenario.Duration - from).Seconds()
}

// leaderCrashesAt returns a fault generator that permanently crashes the leader within 500 ms after
// the given time.
func leaderCrashesAt(at time.Duration) func(*rand.Rand, int) sim.Schedule {
	return func(r *rand.Rand, _ int) sim.Schedule {
		start := at + r.N(500*ms).Round(time.Microsecond)
		return sim.Schedule{sim.Crash{Span: sim.Between(start, 0), Target: sim.Leader}}
	}
}

// independentCrashes returns a fault generator that crashes and restarts each server independently.
// Uptimes and downtimes are exponentially distributed with the given means.
func independentCrashes(up, down, until time.Duration) func(*rand.Rand, int) sim.Schedule {
	return func(r *rand.Rand, servers int) (faults sim.Schedule) {
		sample := func(mean time.Duration) time.Duration { return ms + time.Duration(r.ExpFloat64()*float64(mean)) }
		for i := range servers {
			for start := sample(up); start < until; {
				end := start + sample(down)
				faults = append(faults, sim.Crash{Span: sim.Between(start, end), Target: sim.Machine(node.ID(i + 1))})
				start = end + sample(up)
			}
		}
		return faults
	}
}

// What does a linearizable read cost across regions?
//
// With clients in five regions, a read through the log or a quorum travels to the leader, and then
// waits for the leader's round trip to a majority. A read lease removes the second round trip. A local
// read stays in the client's region, but may return a stale value.
func TestGalleryRegionalReads(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario: with(t, lab.Scenario{Servers: 5}, "regions=cloud", "leader=VA", "read-share=100%", "rate=100", "duration=5s"),
		Vary:     comparison.Vary("reads", "log", "quorum", "lease", "local"),
		Measure:  []comparison.Measure{comparison.P50},
	})
	for _, p := range lab.Protocols() {
		median := func(mode string) float64 { return results.At(p, comparison.P50, mode).Value }
		assert.InDelta(t, 2, median("local"), 0.2, "two messages of 1 ms within a region")
		// The median client and the leader's majority are both in its second-nearest remote region.
		assert.InDelta(t, 2*median("lease"), median("quorum"), 2)
		assert.InDelta(t, median("quorum")+1, median("log"), 1, "one disk sync")
	}
}
