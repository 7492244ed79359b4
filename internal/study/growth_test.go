package study

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// mm1 returns a run of 30 s of an M/M/1 queue that serves 20 messages a second, from Lindley's recursion.
func mm1(r *rand.Rand, arrivals float64) *outcome {
	const length = 30 * time.Second
	draw := func(rate float64) time.Duration { return time.Duration(r.ExpFloat64() / rate * float64(time.Second)) }
	queue := &mqjudge.Record{}
	var free time.Duration
	for at := draw(arrivals); at < length; at += draw(arrivals) {
		free = max(free, at) + draw(20)
		queue.Messages = append(queue.Messages, mqjudge.Trace{Made: at, Confirmed: at, Settled: free})
	}
	run := newRun(&lab.Result{Scenario: lab.Scenario{Duration: length}, Length: time.Hour, Messages: queue}, events{})
	return &outcome{values: []float64{run.meanLatency().value}, details: details{Backlog: run.backlogTrend()}}
}

// A study warns from 95 % of full load on, and not up to 70 %. The log shows how often an interval without a
// warning misses the mean of the steady state, 1/(μ-λ).
func TestGrowthOfAnMM1Queue(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	studies := testflags.Amount(2, 40)
	for _, arrivals := range []float64{2, 10, 14, 16, 17, 18, 19, 20, 22, 30} {
		warned, overloads, wrong := 0, 0, 0
		for range studies {
			bySeed := make([]*outcome, DefaultSeeds)
			for i := range bySeed {
				bySeed[i] = mm1(r, arrivals)
			}
			switch e, truth := estimate(bySeed, Mean, 0), 1000/max(0, 20-arrivals); {
			case e.Overloaded:
				overloads++
			case e.AtLeast:
				warned++
			case truth < e.Low || truth > e.High:
				wrong++
			}
		}
		t.Logf("%v a second: %d overloaded, %d unsettled and %d wrong of %d", arrivals, overloads, warned, wrong, studies)
		switch {
		case arrivals <= 14:
			assert.Zero(t, warned+overloads, "%v a second", arrivals)
		case arrivals > 20:
			assert.Equal(t, studies, overloads, "%v a second", arrivals)
		case arrivals >= 19:
			assert.Equal(t, studies, warned+overloads, "%v a second", arrivals)
		}
	}
}

// Without batching, a disk of 10 ms takes 100 commands a second. The clients' timeout must not hide the growth.
func TestOverloadedCluster(t *testing.T) {
	testflags.OnlySlow(t)
	table := measured(t, Study{
		Scenario: scenario(t, "steady", "servers=3", "batching=off", "sync=10ms"), Vary: Vary("rate", 50, 130, 400),
		Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Mean, p50}, Seeds: 4,
	})
	assert.False(t, table.At(lab.Raft, Mean, 50).AtLeast)
	for _, rate := range []int{130, 400} {
		assert.Equal(t, "overloaded", table.At(lab.Raft, Mean, rate).String())
		assert.True(t, table.At(lab.Raft, p50, rate).Overloaded)
	}
	point := table.Panels()[0].Curves[0].Points[2]
	assert.True(t, point.Overloaded && math.IsNaN(float64(point.Y)))
}

func TestFaultsAreNoOverload(t *testing.T) {
	testflags.OnlySlow(t)
	slower := sim.Schedule{sim.SlowDisk{Span: sim.Between(1301*ms, 0), Target: sim.All, PerSync: sim.Constant(30 * ms)}}
	for _, faults := range append([]sim.Schedule{slower}, troubles...) {
		table := measured(t, Study{Scenario: shortScenario(t, "rate=100", faults), Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Mean}})
		e := table.At(lab.Raft, Mean)
		assert.False(t, e.Overloaded || e.unsettled, "%v", faults)
	}
}
