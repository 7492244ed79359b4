package study

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
	"quorumlab/lab"
	"quorumlab/sim"
)

// eventsBetween returns the mean number of events per run in the bins that lie within an interval, in
// seconds since the fault.
func eventsBetween(c Curve, from, until float64) (count float64) {
	for bin := range slices.Chunk(c.Points, 2) {
		if from <= bin[0].X && bin[1].X <= until {
			count += float64(bin[0].Y) * (bin[1].X - bin[0].X)
		}
	}
	return count
}

func eventCurve(t *testing.T, s lab.Scenario, m Measure, seeds int) Curve {
	table, view := timelineOf(t, Study{Scenario: s, Measure: []Measure{m}, Seeds: seeds})
	slide := table.SlideOf(view)
	require.Len(t, slide.Panels, 1)
	assert.Equal(t, m.eventsLabel+" per second, mean of all runs", slide.Panels[0].Y.Label)
	return slide.Panels[0].Curves[0]
}

// busyConsumers returns a queue whose two consumers always hold one message each, for 100 ms.
func busyConsumers(lease time.Duration, consumer lab.QueueClient, fault sim.Fault) lab.Scenario {
	s := lab.Queues{"jobs": {Lease: lease}}.Scenario(lab.Producer{Queue: "jobs", Rate: 40}, consumer, consumer)
	s.Duration, s.Schedule = 5*time.Second, sim.Schedule{fault}
	return s
}

var constantWorker = lab.Consumer{Queue: "jobs", Work: 100 * ms, ConstantWork: true}

// Each fault causes exactly one event per run, at a time that follows from the settings.
func TestTimelineShowsSingleEventAtItsTime(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(1550*ms, 0), Target: "C2"}
	charge := lab.Consumer{Queue: "jobs"}.Handle(func(job *lab.Job) {
		job.Effect("charge")
		job.Work(100 * ms)
		job.Acknowledge()
	})
	for name, c := range map[string]struct {
		scenario    lab.Scenario
		metric      Measure
		from, until float64
	}{
		"election after the timeout": {
			scenario(t, "steady", "servers=3", "duration=3s", "rate=20", "faults=crash,start=1s,target=leader"), Elections, 0.1, 0.6,
		},
		"redelivery when the lease expires":    {busyConsumers(time.Second, constantWorker, crash), Redeliveries, 0.8, 1.2},
		"redelivery after a long lease":        {busyConsumers(2500*ms, constantWorker, crash), Redeliveries, 2.3, 2.7},
		"repeated effect after the redelivery": {busyConsumers(time.Second, charge, crash), Duplicates, 0.8, 1.2},
		"repeated work after the pause": {
			busyConsumers(500*ms, constantWorker, sim.Pause{Span: sim.Between(1550*ms, 3550*ms), Target: "C2"}), Duplicates, 1.99, 2.2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			curve := eventCurve(t, c.scenario, c.metric, 4)
			assert.InDelta(t, 1, eventsBetween(curve, c.from-1e-9, c.until+1e-9), 1e-6)
			assert.InDelta(t, 1, eventsBetween(curve, math.Inf(-1), math.Inf(1)), 1e-6)
		})
	}
}

// Without PreVote, an isolated follower loses an election after every timeout, which takes 225 ms on average.
func TestTimelineOfFailedElectionsMatchesTimeout(t *testing.T) {
	s := scenario(t, "steady", "servers=3", "duration=5s", "rate=10", "additions=off", "faults=partition,start=1s,side=follower")
	curve := eventCurve(t, s, FailedElections, 6)
	assert.InEpsilon(t, 3/0.225, eventsBetween(curve, 0.499, 3.501), 0.05)
	assert.Zero(t, eventsBetween(curve, -0.5, 0.2), "the first election must time out too")
}

func TestShardsKeepEventTimes(t *testing.T) {
	request := Request{
		Scenario: "steady", Set: []string{"servers=3", "duration=2s", "rate=20", "faults=crash,start=1s,target=leader"},
		Measure: []string{"elections"}, Protocol: []string{"raft"}, Seeds: 3, Timeline: true,
	}
	part := Part{Request: request, Shard: shard.Shard{Number: 1, Count: 1}, Program: "test", Path: filepath.Join(t.TempDir(), "results.jsonl")}
	_, _, err := part.Run(t.Context(), 0, func(int, int) {})
	require.NoError(t, err)
	merged := func() Slide {
		table, _, err := Merge([]string{part.Path}, "test")
		require.NoError(t, err)
		return table.SlideOf(table.Views()[0])
	}
	assert.InDelta(t, 1, eventsBetween(merged().Panels[0].Curves[0], 0, 1), 1e-6)

	// Release 0.17 wrote the same file without the events, which must not appear as zero.
	text, err := os.ReadFile(part.Path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(part.Path, regexp.MustCompile(`,"events":\{[^}]*\}`).ReplaceAll(text, nil), 0o644))
	slide := merged()
	assert.Contains(t, slide.Panels[0].Y.Label, "throughput")
	assert.Contains(t, slide.Text().Notes, "The results do not record the times of new leaders.")
}

// The throughput recovers long before the leases expire, which they do at a different time in each run.
func TestTimelineDoesNotEndBeforeRareEvents(t *testing.T) {
	s := lab.Queues{"jobs": {Lease: 4 * time.Second}}.Scenario(
		lab.Producer{Queue: "jobs", Rate: 20}, lab.Consumer{Queue: "jobs", Work: 10 * ms, ConstantWork: true})
	s.Duration, s.Schedule = 8*time.Second, sim.Schedule{sim.Crash{Span: sim.Between(1500*ms, 1501*ms), Target: "C2"}}
	const seeds = 8
	redelivered := 0
	for seed := range uint64(seeds) {
		forStudy, err := s.ForStudy()
		require.NoError(t, err)
		redelivered += len(lab.Run(forStudy, lab.Raft, seed+1).Messages.Redelivered)
	}
	require.Positive(t, redelivered)
	assert.InDelta(t, redelivered, seeds*eventsBetween(eventCurve(t, s, Redeliveries, seeds), 3.7, 4.5), 1e-6)
}

// The queue sends messages to a paused consumer, which receives them only when it resumes. Each of them is
// redelivered once, when its lease expires, and the other consumer never lets a lease expire.
func TestLateFirstDeliveryIsNotRedelivery(t *testing.T) {
	s := scenario(t, "queue-simple", "duration=5s", "consumers=2", "prefetch=20", "publish-rate=40", "work-time=10ms", "lease=500ms",
		"faults=pause,start=1s,end=3s,target=C2")
	curve := eventCurve(t, s, Redeliveries, 4)
	assert.Greater(t, eventsBetween(curve, 0.39, 1.51), 1.0)
	assert.Zero(t, eventsBetween(curve, 1.89, math.Inf(1)), "when the pause ends")
	for seed := range uint64(4) {
		m := lab.Run(s, lab.Raft, seed+1).Messages
		assert.Len(t, m.Redelivered, m.Duplicated)
	}
}

// One consumer cannot finish its prefetched messages within their leases, so the redeliveries continue after
// the producer has stopped.
func TestTimelineWarnsAboutLaterEvents(t *testing.T) {
	const later = "Some redeliveries occur after the end of the timeline."
	storm := scenario(t, "queue-simple", "duration=2s", "consumers=1", "prefetch=20", "publish-rate=40", "work-time=50ms", "lease=300ms")
	warnings := eventCurve(t, storm, Redeliveries, 3).Warnings
	assert.Contains(t, warnings, later)
	assert.NotContains(t, warnings, "Latencies exclude discarded messages.")

	outage := scenario(t, "queue-simple", "duration=5s", "consumers=2", "lease=500ms", "faults=pause,start=1s,end=2s,target=C2")
	assert.NotContains(t, eventCurve(t, outage, Redeliveries, 3).Warnings, later)
}
