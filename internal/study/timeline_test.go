package study

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/stats"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func timelineOf(t *testing.T, s Study) (*Table, View) {
	t.Helper()
	s.Timeline = true
	s.Protocols = []lab.Protocol{lab.Raft}
	table := measured(t, s)
	require.Len(t, table.Views(), 1)
	return table, table.Views()[0]
}

// valueAt returns the value of the bin that contains the given time, in seconds since the fault.
func valueAt(c Curve, moment float64) float64 {
	half := (c.Points[1].X - c.Points[0].X) / 2
	return float64(c.Points[slices.IndexFunc(c.Points, func(p Point) bool { return p.X+half > moment })].Y)
}

func TestTimelineMatchesIndependentCalculation(t *testing.T) {
	const seeds = 6
	table, view := timelineOf(t, Study{
		Scenario: crashAround(1200*ms, 3*time.Second), Measure: []Measure{p50, Mean, Leaderless, LongestGap}, Seeds: seeds,
	})
	require.Len(t, view.Panels, 4)
	var results []*lab.Result
	for seed := range uint64(seeds) {
		results = append(results, lab.Run(table.plan.positions[0].scenario, lab.Raft, 1+seed))
	}
	compared := 0
	for measure, panel := range view.Panels {
		points := panel.Curves[0].Points
		half := (points[1].X - points[0].X) / 2
		for _, p := range points {
			if p.X < -0.2 || p.X > 0.9 || math.IsNaN(float64(p.Y)) { // compare only the period that every run covers
				continue
			}
			var took []float64
			leaderless := 0.0
			for _, r := range results {
				crash, _ := r.Faults[0].Window()
				for _, o := range r.Operations {
					at := o.Ended
					if measure > 0 && o.Ended >= crash {
						at = max(o.Called, crash)
					}
					if o.Outcome == linearizability.OutcomeOK && math.Abs((at+time.Nanosecond-crash).Seconds()-p.X) < half {
						took = append(took, inMs(o.Ended-o.Called))
					}
				}
				if p.X > 0 && p.X < (r.Leaders[1].At-crash).Seconds() {
					leaderless++
				}
			}
			want := float64(len(took)) / seeds / (2 * half)
			switch measure {
			case 1:
				want = naivePercentile(took, 50)
			case 2:
				want = stats.Mean(took)
			case 3:
				want = 100 * leaderless / seeds
			}
			assert.InDelta(t, want, float64(p.Y), 1e-6, "%s at %v s", panel.Y.Label, p.X)
			compared++
		}
	}
	assert.Greater(t, compared, 100)

	r := table.timelineRecords()[0]
	assert.InDelta(t, 100, float64(r.Before), 25)
	assert.Zero(t, r.Lowest, "the bins must be narrow enough to resolve the outage")
	assert.InDelta(t, 250, float64(r.BackAfter), 150)
}

// The pause lasts only 1% of the run, and its start time depends on both the seed and the varied
// setting, so it is visible only if the runs are aligned at the fault.
func TestShortOutageDropsThroughputToZero(t *testing.T) {
	pauseAfter := func(s *lab.Scenario, at time.Duration) {
		s.Faults = func(r *rand.Rand, _ int) sim.Schedule {
			start := at + r.N(500*ms)
			return sim.Schedule{sim.Pause{Span: sim.Between(start, start+40*ms), Target: sim.Leader}}
		}
	}
	table, view := timelineOf(t, Study{
		Scenario: lab.Scenario{Duration: 4 * time.Second, Clients: []lab.Load{{Sessions: 2}}},
		Vary:     VaryFunc("pause", pauseAfter, 700*ms, 2*time.Second), Measure: []Measure{Throughput}, Seeds: 4,
	})
	require.Len(t, view.Panels, 1)
	assert.Equal(t, []Shade{{0, 0.04, "leader paused"}}, view.Panels[0].Shades)
	assert.Equal(t, 1.0, view.Panels[0].X.Max, "the axis must omit the uneventful rest of the run")
	for i, c := range view.Panels[0].Curves {
		assert.Zero(t, valueAt(c, 0.025), c.Name)
		assert.InDelta(t, 400, valueAt(c, -0.05), 150, c.Name)
		assert.InDelta(t, 60, float64(table.timelineRecords()[i].BackAfter), 40, c.Name)
	}
}

func TestTimelineWithMultipleFaults(t *testing.T) {
	s := lab.Scenario{Duration: 4 * time.Second, Clients: []lab.Load{{Sessions: 1}}}
	s.Faults = func(r *rand.Rand, _ int) sim.Schedule {
		first := 700*ms + r.N(200*ms)
		last := 2500*ms + r.N(700*ms)
		return sim.Schedule{
			sim.Pause{Span: sim.Between(last, last+130*ms), Target: sim.All},
			sim.Pause{Span: sim.Between(first, first+60*ms), Target: sim.All},
			sim.Pause{Span: sim.Between(first+900*ms, first+990*ms), Target: sim.All},
		}
	}
	question := Study{Scenario: s, Measure: []Measure{Throughput}, Seeds: 6}
	table, view := timelineOf(t, question)
	assert.Len(t, view.Panels[0].Shades, 2, "only faults at a fixed offset from the first may be shaded")
	for _, p := range view.Panels[0].Curves[0].Points {
		if isQuiet := p.X > 0.3 && p.X < 0.85 || p.X > 1.3; isQuiet && !math.IsNaN(float64(p.Y)) {
			assert.Greater(t, float64(p.Y), 175.0, "at %v s, the last fault must not show as a shallow dip", p.X)
		}
	}
	assert.Contains(t, table.String(), "AlignAt: 2")

	question.AlignAt = 3
	_, view = timelineOf(t, question)
	assert.Equal(t, []Shade{{0, 0.13, "all servers paused"}}, view.Panels[0].Shades)
	assert.Zero(t, valueAt(view.Panels[0].Curves[0], 0.07))
}

// The short outage makes the bins so narrow that a single empty bin is not evidence of a dip.
func TestLongOutageIsDetectedWithNarrowBins(t *testing.T) {
	table := measured(t, Study{
		Scenario:  mustShorten(t, "steady servers=3 latency=1ms sync=1ms rate=500 duration=2s"),
		Vary:      Vary("faults", "transfer,at=1s,target=follower", "crash,start=1s,target=leader"),
		Measure:   []Measure{LongestGap},
		Protocols: []lab.Protocol{lab.Raft},
		Timeline:  true,
		Seeds:     10,
	})
	crash := table.timelineRecords()[1]
	assert.True(t, crash.Dips)
	assert.InDelta(t, 220, float64(crash.BackAfter), 60)
}

func TestHarmlessFaultHasNoDip(t *testing.T) {
	s := lab.Scenario{Duration: 2 * time.Second, Clients: []lab.Load{{Rate: 20}}}
	table, _ := timelineOf(t, Study{Scenario: withFaults(s, sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Follower}), Seeds: 4})
	assert.Contains(t, table.Numbers(), "no clear dip")
}

func TestQueueTimeline(t *testing.T) {
	s := scenario(t, "queue-simple", "duration=5s", "work-time=10ms", "publish-rate=40")
	s = withFaults(s, sim.Pause{Span: sim.Between(2*time.Second, 2500*ms), Target: sim.All})
	table, view := timelineOf(t, Study{Scenario: s, Measure: []Measure{Backlog}, Seeds: 4})
	assert.Equal(t, "throughput (messages/s)", view.Panels[0].Y.Label)
	assert.Zero(t, valueAt(view.Panels[0].Curves[0], 0.3))

	points := view.Panels[1].Curves[0].Points
	bin := points[slices.IndexFunc(points, func(p Point) bool { return p.X > 0.4 })]
	half := (points[1].X - points[0].X) / 2
	waited := 0.0
	for seed := range uint64(4) {
		for _, m := range lab.Run(table.plan.positions[0].scenario, lab.Raft, 1+seed).Messages.Messages {
			if m.Settled > 0 {
				waited += max(0, min(m.Settled.Seconds(), 2+bin.X+half)-max(m.Made.Seconds(), 2+bin.X-half))
			}
		}
	}
	assert.InDelta(t, waited/4/(2*half), float64(bin.Y), 1e-6)
	assert.Greater(t, float64(bin.Y), 10.0, "the backlog must grow by 40 messages per second")
}

// The backlog of an overloaded queue grows at the arrival rate minus the service rate.
func TestOverloadedQueueTimeline(t *testing.T) {
	testflags.OnlySlow(t)
	scenario := lab.Queues{"q": {}}.Scenario(
		lab.Producer{Queue: "q", Rate: 100},
		lab.Consumer{Queue: "q", Work: 20 * ms, ConstantWork: true, Prefetch: 10},
	)
	_, view := timelineOf(t, Study{Scenario: scenario, Measure: []Measure{Backlog}, Seeds: 10})
	backlog := view.Panels[1].Curves[0]
	assert.InEpsilon(t, (100-50)*6, valueAt(backlog, 8)-valueAt(backlog, 2), 0.1)
}

func TestInvalidViewOptionsAreRejected(t *testing.T) {
	crash := func(start time.Duration) lab.Scenario {
		return withFaults(lab.Scenario{Duration: time.Second}, sim.Crash{Span: sim.Between(start, 0), Target: sim.Follower})
	}
	for _, c := range []struct {
		study Study
		field string
	}{
		{Study{Timeline: true}, "timeline"},
		{Study{Timeline: true, Scenario: crash(0)}, "timeline"},
		{Study{Timeline: true, Scenario: crash(time.Second)}, "timeline"},
		{Study{Timeline: true, Scenario: crash(500 * ms), AlignAt: 2}, "align-at"},
		{Study{Timeline: true, Scenario: crash(500 * ms), AlignAt: -1}, "align-at"},
		{Study{Scenario: crash(500 * ms), AlignAt: 1}, "align-at"},
		{Study{Distribution: true, Vary: Vary("servers", 1, 2, 3, 4, 5, 6, 7), By: Vary("clients", 1, 2, 3, 4, 5, 6)}, "distribution"},
	} {
		_, err := New(c.study)
		require.Error(t, err)
		assert.Equal(t, c.field, names.FieldOf(err), err)
	}
}

func TestFaultFreeValueIsTimelineBaseline(t *testing.T) {
	crashes := func(s *lab.Scenario, on bool) {
		if !on {
			s.Faults = nil
		}
	}
	table, view := timelineOf(t, Study{Scenario: crashAround(600*ms, 1500*ms), Vary: VaryFunc("crash", crashes, false, true), Seeds: 3})
	curves := view.Panels[0].Curves
	require.Len(t, curves, 2, "the baseline must share the panel")
	assert.Len(t, view.Panels[0].Shades, 1)
	assert.Greater(t, valueAt(curves[0], 0.1), 0.0)
	assert.Zero(t, valueAt(curves[1], 0.1))
	assert.False(t, table.timelineRecords()[0].Dips)
	assert.Empty(t, table.timelineNotes())
}

func TestLatencyDoesNotRiseBeforeLaterFault(t *testing.T) {
	const crash = "crash,start=3s,end=3500ms,target=leader"
	for name, first := range map[string]string{
		"after an outage":      "crash,start=1s,end=1500ms,target=leader",
		"after a lasting rise": "slow-disk,start=1s,target=all,perSync=15ms",
	} {
		s := raftThroughput(t, "duration=4s", "rate=200", "latency=2ms", "faults="+first+";"+crash)
		s.Measure = []Measure{Percentile(99)}
		_, view := timelineOf(t, s)
		p99 := view.Panels[1].Curves[0]
		assert.Less(t, valueAt(p99, 1.999), 1.5*valueAt(p99, 1.5), name)
		assert.Greater(t, valueAt(p99, 2.001), 150.0, name)
	}
}

func TestOnlyDelayedRequestsAreBinnedAtLaterFault(t *testing.T) {
	run := &timeline{
		From: -100, Until: 2000, Faults: []timedFault{{Start: 0}, {Start: 1000}},
		Done: spans{
			// The first request waits for the first election, which is not a normal latency.
			Starts: packed{-900, -50, 500, 995, 900, 996},
			Ends:   packed{-90, -40, 510, 1005, 1300, 1300},
		},
	}
	later := run.laterFaults()
	assert.Equal(t, []float64{10, 400}, run.Done.lengths(900, 1000, math.Inf(1), later), "an unaffected request, and a request that was already late")
	assert.Equal(t, []float64{304}, run.Done.lengths(1000, 1100, math.Inf(1), later))
}

func TestQueueLatencyIsBinnedByStartDespiteLaterFault(t *testing.T) {
	const faults = "faults=pause,start=1s,end=1100ms,target=all;pause,start=2s,end=2500ms,target=all"
	s := scenario(t, "queue-simple", "duration=3s", "publish-rate=200", "consumers=8", "latency=3ms", "work-time=1ms", faults)
	_, view := timelineOf(t, Study{Scenario: s, Measure: []Measure{Percentile(99)}, Seeds: 3})
	assert.Greater(t, valueAt(view.Panels[1].Curves[0], 0.999), 500.0)
}
