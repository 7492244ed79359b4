package known

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// answer states the limits of a metric's true value in a scenario.
type answer struct {
	metric    comparison.Measure
	setup     setup
	low, high float64
	onlyRaft  bool
}

// everyFourth is a queue whose handler treats every fourth message specially, and acknowledges the others.
func everyFourth(special func(job *lab.Job)) setup {
	consumer := lab.Consumer{Queue: "orders", Prefetch: 32, Parallel: true}.Handle(func(job *lab.Job) {
		var producer, number int
		if _, err := fmt.Sscanf(job.Text, "C%d-%d", &producer, &number); err != nil {
			panic(err)
		}
		if number%4 == 0 {
			special(job)
			return
		}
		job.Effect("charge")
		job.Acknowledge()
	})
	queues := lab.Queues{"orders": {Lease: 500 * time.Millisecond}}
	return custom(queues.Scenario(lab.Producer{Queue: "orders", Rate: 40}, consumer)).lasting(3)
}

// answers returns a short case for each metric. No expected value is zero, which a metric could report
// without measuring anything.
func answers() []answer {
	const length, outage = 3.0, 0.5
	const minWindow, maxWindow = length - maxElection, length - minElection // from the first election
	short := func(s setup, kind string) setup {
		return s.lasting(length).with("faults=%s", fault(kind, 1, 1+outage))
	}
	// The requests that arrive during the pause wait for its end, so their latencies are uniform.
	paused := short(store(200).with("servers=1 client-timeout=1s"), "pause,target=all")
	// At twice its capacity, a short queue drops or rejects half of the messages.
	full := builtIn("queue-simple").with("publish-rate=100 work-time=20ms work-distribution=constant prefetch=2 queue-limit=2").lasting(length)
	repeats := everyFourth(func(job *lab.Job) {
		job.Effect("charge")
		if job.Attempt > 1 {
			job.Acknowledge()
		}
	})
	overtaken := everyFourth(func(job *lab.Job) {
		job.Work(300 * time.Millisecond) // 12 later messages are expected to finish in the meantime
		job.Effect("charge")
		job.Acknowledge()
	})
	// A message waits for nothing but its 200 ms of work and a few round trips.
	parallel := lab.Queues{"orders": {}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 50},
		lab.Consumer{Queue: "orders", Prefetch: 64, Parallel: true, Work: 200 * time.Millisecond, ConstantWork: true},
	)
	// The servers always time out together, so every term ends in a split vote.
	splitVotes := store(20).lasting(length).with("election-spread=0s pre-vote=off backoff=off")
	const timeouts = length / minElection
	return []answer{
		{metric: comparison.P50, setup: store(20).lasting(1), low: 1000 * roundTrips, high: 1000 * roundTrips},
		{metric: comparison.P99, setup: paused, low: 1000 * (outage - maxWindow/100), high: 1000 * (outage - minWindow/100 + roundTrips)},
		{metric: comparison.Mean, setup: paused, low: 1000 * outage * outage / 2 / maxWindow, high: 1000 * (outage*outage/2/minWindow + roundTrips)},
		{metric: comparison.Throughput, setup: closedLoop().lasting(2), low: 0.97 * closedLoopRate, high: 1.03 * closedLoopRate},
		{metric: comparison.Availability, setup: short(store(1), heldBack), low: 100 * (1 - (outage+retry)/minWindow), high: 100 * (1 - outage/maxWindow)},
		{metric: comparison.Answered, setup: full.with("overflow=refuse"), low: 50, high: 52},
		{metric: comparison.LongestGap, setup: paused, low: 1000 * (outage - 0.01), high: 1000 * (outage + roundTrips)},
		{metric: comparison.Leaderless, setup: paused, low: 1000 * outage, high: 1000 * outage},
		{metric: comparison.FirstLeader, setup: store(20).lasting(1).with("servers=1 election-spread=0s"), low: 1000 * minElection, high: 1000 * minElection},
		{metric: comparison.Elections, setup: short(store(20), leaderDown), low: 1, high: 1},
		{metric: comparison.FailedElections, setup: splitVotes, low: timeouts - 1, high: timeouts, onlyRaft: true},
		// The leader sends each command to four followers, which each respond.
		{metric: comparison.Messages, setup: store(10).lasting(length).with("servers=5"), low: 8, high: 8},
		// Two followers receive each value, and the headers of four messages are shorter than 100 bytes each.
		{metric: comparison.Bytes, setup: store(10).lasting(length).with("value-size=8192"), low: 2 * 8192, high: 2*8192 + 400},
		// The lag grows linearly during the crash. The follower needs a heartbeat and a round trip to catch up.
		{metric: comparison.FollowerLag, setup: short(store(100), followerDown), low: 100 * outage * outage / 2 / maxWindow, high: 100*(outage+0.06)*(outage+0.06)/2/minWindow + 1},
		// The follower missed the writes of the outage, and must first wait up to a heartbeat for the leader.
		{metric: comparison.CatchUp, setup: slowFollower("crash,target=S3"), low: 1000 * missedTransferTime, high: 1000 * (missedTransferTime + catchUpDelay)},
		// Little's law applies to the time from the publish, or from the confirm.
		{metric: comparison.Backlog, setup: custom(parallel).withConstantDelays().lasting(length), low: 0.95 * 50 * 0.2, high: 50 * (0.2 + 4*roundTrips)},
		{metric: comparison.Lag, setup: custom(parallel).withConstantDelays().lasting(length), low: 0.95 * 50 * 0.2, high: 50 * (0.2 + 3*roundTrips)},
		{metric: comparison.Redeliveries, setup: repeats, low: 24, high: 25},
		{metric: comparison.Losses, setup: full.with("overflow=drop"), low: 48, high: 50},
		{metric: comparison.Duplicates, setup: repeats, low: 24, high: 25},
		{metric: comparison.OutOfOrder, setup: overtaken, low: 23, high: 25},
		{metric: comparison.ConfirmTime, setup: fastQueue(20).lasting(1), low: 1000 * roundTrips, high: 1000 * roundTrips},
	}
}

func TestEachMetric(t *testing.T) {
	for _, a := range answers() {
		for _, p := range testflags.Amount([]lab.Protocol{lab.Raft}, []lab.Protocol{lab.Raft, lab.Paxos}) {
			if a.onlyRaft && p.Name != lab.Raft.Name {
				continue
			}
			t.Run(a.metric.String()+"/"+p.Name, func(t *testing.T) {
				r := study(t, a.setup.on(p), comparison.Study{Seeds: 5}, a.metric)
				r.about(a.metric, a.low, a.high)
				r.exactly(a.metric, 0.8*a.low, 1.2*a.high) // a wide confidence interval must not hide an error
			})
		}
	}
}

// The manual's table is generated from the list of metrics.
func TestEveryMetricHasKnownAnswer(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/measures.md")
	require.NoError(t, err)
	rows := regexp.MustCompile("(?m)^\\| `([a-z][-a-z0-9]*)` \\|").FindAllSubmatch(manual, -1)
	require.NotEmpty(t, rows)
	all := answers()
	for _, row := range rows {
		name := string(row[1])
		hasAnswer := slices.ContainsFunc(all, func(a answer) bool { return a.metric.String() == name })
		assert.True(t, hasAnswer, "add a case for the metric %s to the answers function", name)
	}
}
