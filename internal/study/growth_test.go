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

// mm1 simulates 30 s of an M/M/1 queue that serves 20 messages per second, using Lindley's recursion.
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

// A study must warn at 95% utilisation or more, and must not warn at 70% or less. The test log shows how
// often a confidence interval without a warning misses the steady-state mean, 1/(μ-λ).
func TestOverloadDetectionInMM1Queue(t *testing.T) {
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
		t.Logf("%v arrivals per second: %d overloaded, %d unsettled and %d wrong of %d", arrivals, overloads, warned, wrong, studies)
		switch {
		case arrivals <= 14:
			assert.Zero(t, warned+overloads, "%v arrivals per second", arrivals)
		case arrivals > 20:
			assert.Equal(t, studies, overloads, "%v arrivals per second", arrivals)
		case arrivals >= 19:
			assert.Equal(t, studies, warned+overloads, "%v arrivals per second", arrivals)
		}
	}
}

// Without batching, a disk with 10 ms syncs can store 100 commands per second. The client timeout must not
// hide the growing backlog.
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

func TestFaultsAreNotMistakenForOverload(t *testing.T) {
	testflags.OnlySlow(t)
	slower := sim.Schedule{sim.SlowDisk{Span: sim.Between(1301*ms, 0), Target: sim.All, PerSync: sim.Constant(30 * ms)}}
	for _, faults := range append([]sim.Schedule{slower}, faultSchedules...) {
		table := measured(t, Study{Scenario: shortScenario(t, "rate=100", faults), Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Mean}, Seeds: DefaultSeeds})
		e := table.At(lab.Raft, Mean)
		assert.False(t, e.Overloaded || e.unsettled, "%v", faults)
	}
}
