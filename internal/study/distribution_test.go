package study

import (
	"encoding/csv"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

func ofRuns(readings ...reading) distribution {
	return distributionOfRuns(readings, make([]uint64, len(readings)))
}

// crashAround returns a three-server scenario whose leader crashes at a random time within 500 ms after at.
func crashAround(at, duration time.Duration) lab.Scenario {
	return lab.Scenario{Servers: 3, Duration: duration, Clients: []lab.Load{{Rate: 100}},
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := at + r.N(500*ms)
			return sim.Schedule{sim.Crash{Span: sim.Between(start, 0), Target: sim.Leader}}
		},
	}
}

func TestLowerBoundPropagatesToHigherQuantiles(t *testing.T) {
	d := ofRuns(reading{value: 40}, reading{value: 20, atLeast: true}, noReading(), reading{value: 10}, reading{value: 30})
	var texts []string
	for _, p := range d.points() {
		texts = append(texts, fmt.Sprint(p.X, ": ", p.Text))
	}
	assert.Equal(t, []string{"0: 10.0", "25: 10.0", "25: ≥ 20.0", "50: ≥ 20.0", "50: ≥ 30.0", "75: ≥ 30.0", "75: ≥ 40.0", "100: ≥ 40.0"}, texts)
}

// The expected ranks are from tables for the sign test.
func TestMedianConfidenceInterval(t *testing.T) {
	for n, want := range map[int][2]float64{5: {math.Inf(-1), math.Inf(1)}, 6: {1, 6}, 10: {2, 9}, 20: {6, 15}, 100: {40, 61}} {
		var readings []reading
		for rank := range n {
			readings = append(readings, reading{value: float64(rank + 1)})
		}
		e := ofRuns(readings...).quantile(0.5)
		assert.Equal(t, want, [2]float64{e.Low, e.High}, "%d runs", n)
	}
}

func TestPercentileIntervalCoversTrueValue(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	truth, missed := -math.Log(0.1), 0
	for range 1000 {
		readings := make([]reading, 60)
		for i := range readings {
			readings[i].value = r.ExpFloat64()
		}
		if e := ofRuns(readings...).quantile(0.9); truth < e.Low || truth > e.High {
			missed++
		}
	}
	assert.LessOrEqual(t, missed, 50)
	assert.Greater(t, missed, 5, "the interval must not be too wide")
}

func TestDownsampledCurveKeepsMinimumAndMaximum(t *testing.T) {
	readings := make([]reading, 1234)
	for i := range readings {
		readings[i].value = float64(i)
	}
	points := ofRuns(readings...).points()
	require.Len(t, points, 2*maxSteps)
	assert.Equal(t, [2]float64{0, 0}, [2]float64{points[0].X, float64(points[0].Y)})
	assert.Equal(t, [2]float64{100, 1233}, [2]float64{points[len(points)-1].X, float64(points[len(points)-1].Y)})
}

func TestDistributionsAndRunsCSVMatchNaiveCalculation(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 5
	table := measured(t, Study{
		Scenario: crashAround(time.Second, 2*time.Second), Vary: Vary("latency", "1ms", "5ms"),
		Measure: []Measure{p50, LongestGap, Mean}, Seeds: seeds, FirstSeed: 7, Distribution: true,
	})
	panels := table.Views()[0].Panels
	require.Len(t, panels, 4, "the two latency metrics must share their panels")
	rows, err := csv.NewReader(strings.NewReader(string(table.RunsCSV()))).ReadAll()
	require.NoError(t, err)
	require.Equal(t, []string{"latency", "protocol", "seed", "p50 (ms)", "gap (ms)", "mean (ms)", "at least", "left out"}, rows[0])
	require.Len(t, rows, 1+2*2*seeds)

	for position, at := range table.plan.positions {
		for i, protocol := range lab.Protocols() {
			gaps := make(map[uint64]float64)
			var all, sortedGaps []float64
			for seed := uint64(7); seed < 7+seeds; seed++ {
				r := rawRun(at.scenario, protocol, seed)
				own, _ := r.latencies()
				all = append(all, own...)
				gaps[seed] = r.gap().value
				sortedGaps = append(sortedGaps, gaps[seed])
				row := rows[1+(2*position+i)*seeds+int(seed-7)]
				assert.Equal(t, []string{at.vary.text, protocol.Family, fmt.Sprint(seed)}, row[:3])
				for column, want := range []float64{naivePercentile(own, 50), gaps[seed], r.mean().value} {
					got, err := strconv.ParseFloat(row[3+column], 64)
					require.NoError(t, err)
					assert.InEpsilon(t, want, got, 1e-6)
				}
			}
			slices.Sort(sortedGaps)
			for n, p := range panels[2+position].Curves[i].Points {
				assert.InDelta(t, sortedGaps[n/2], float64(p.Y), 1e-6)
				assert.InDelta(t, gaps[p.Seed], float64(p.Y), 1e-6)
			}
			assert.InDelta(t, sortedGaps[2], table.Percentile(protocol, LongestGap, 50, at.vary.text).Value, 1e-6)
			tail := panels[position].Curves[i].Points
			for nines, percent := range map[float64]int{1: 90, 2: 99} {
				at := slices.IndexFunc(tail, func(p Point) bool { return p.X == nines })
				assert.InDelta(t, naivePercentile(all, percent), float64(tail[at].Y), 1e-6)
			}
			assert.InDelta(t, math.Log10(float64(len(all))/5), tail[len(tail)-1].X, 0.05, "the curve must end five operations short of the maximum")
		}
	}
}

func TestPermanentOutagesAreMarkedAsLowerBounds(t *testing.T) {
	s := withFaults(lab.Scenario{Duration: time.Second}, sim.Crash{Span: sim.Between(600*ms, 0), Target: sim.All})
	s.AllowNoEvidence = true
	table := measured(t, Study{Scenario: s, Measure: []Measure{LongestGap, p50}, Seeds: 3, Distribution: true})
	view := table.Views()[0]
	assert.True(t, view.Panels[0].Curves[0].Points[0].AtLeast)
	tail := view.Panels[1].Curves[0].Points
	assert.False(t, tail[0].AtLeast)
	assert.True(t, tail[len(tail)-1].AtLeast)
	assert.Contains(t, view.Caption, "lower bounds")
	assert.Regexp(t, `Raft +(≥ \d+ +){4}≥`, table.Numbers())
	assert.Contains(t, string(table.RunsCSV()), ",gap,\n")
}

// With latency L, sync time W and timeouts from T to 2T, two surviving servers split the vote with
// probability p = 1 − (1 − (L + W)/T)². Ongaro's dissertation derives the mean election time from p. Howard
// and Mortier ("Paxos vs Raft", 2020, section 4) expect elections to be slower and more variable in Raft
// than in Paxos.
func TestElectionTimesMatchPublishedDistribution(t *testing.T) {
	testflags.OnlySlow(t)
	const latency, sync, timeout, heartbeat, survivors = 20.0, 1.0, 150.0, 50.0, 2
	split := 1 - math.Pow(1-(latency+sync)/timeout, 2)
	ongaro := (timeout+timeout/(survivors+1)+latency)/(1-split) + latency + sync - heartbeat/2 + latency

	s := crashAround(1500*ms, 4*time.Second)
	s.Clients = []lab.Load{{Rate: 1}}
	s, err := s.With("latency=20ms", "sync=1ms", "pre-vote=off", "backoff=off")
	require.NoError(t, err)
	table := measured(t, Study{Scenario: s, Measure: []Measure{Leaderless}, Seeds: 1000, Distribution: true})
	t.Logf("predicted: %.0f ms, and %.1f %% split votes\n%s", ongaro, 100*split, table.Numbers())

	var area, slow float64 // the area under Raft's curve, and the fraction of runs too slow for a single election
	points := table.Views()[0].Panels[0].Curves[0].Points
	for step := range slices.Chunk(points, 2) {
		share := (step[1].X - step[0].X) / 100
		area += share * float64(step[0].Y)
		if step[0].Y > 2*timeout+3*latency {
			slow += share
		}
	}
	assert.InEpsilon(t, ongaro, area, 0.05)
	assert.InDelta(t, split, slow, 0.04)
	raft := func(percent float64) Estimate { return table.Percentile(lab.Raft, Leaderless, percent) }
	paxos := func(percent float64) Estimate { return table.Percentile(lab.Paxos, Leaderless, percent) }
	assert.InEpsilon(t, paxos(50).Value, raft(50).Value, 0.1, "the median election must be equally fast in both protocols")
	assert.Greater(t, raft(90).Low, 1.4*paxos(90).High)
}

func TestLatencyDistributionIsNotLabelledAsMedian(t *testing.T) {
	m := Study{Measure: []Measure{p50}}.distributed()[0]
	assert.Equal(t, "latency", inWords(m, m.label))
	assert.Equal(t, "median latency", inWords(p50, p50.label))
}
