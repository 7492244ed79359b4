package known

import (
	"cmp"
	"math"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/comparison"
)

func TestHealthyCluster(t *testing.T) {
	eachLoad(t, 1000, func(t *testing.T, l load) {
		if l.rate == 1 { // give every seed time for a message
			l.setup = l.lasting(4 * runLength)
			l.seeds /= 4
		}
		metrics := []comparison.Measure{
			comparison.P50, comparison.Mean, comparison.Throughput, comparison.Availability, comparison.Answered,
			comparison.LongestGap, comparison.Leaderless, comparison.Elections,
		}
		anomalies := []comparison.Measure{comparison.Losses, comparison.Duplicates, comparison.Redeliveries, comparison.OutOfOrder}
		if l.isQueue {
			metrics = append(append(metrics, comparison.ConfirmTime, comparison.Backlog, comparison.Lag), anomalies...)
		}
		hasComponents := l.rate == 5
		r := study(t, l.setup, comparison.Study{Seeds: l.seeds, Why: hasComponents}, metrics...)
		r.exactly(comparison.Availability, 100, 100)
		r.exactly(comparison.Answered, 100, 100)
		r.exactly(comparison.Leaderless, 0, 0)
		r.exactly(comparison.Elections, 0, 0)
		r.exactly(comparison.LongestGap, 0, 2000*roundTrips)
		rate := cmp.Or(l.rate, closedLoopRate)
		r.about(comparison.Throughput, 0.97*rate, 1.03*rate)
		if !l.isQueue {
			r.exactly(comparison.P50, 1000*roundTrips, 1010*roundTrips)
			r.exactly(comparison.Mean, 1000*roundTrips, 1010*roundTrips)
			if hasComponents {
				r.component(comparison.Mean, "network", 1000*roundTrips, 1010*roundTrips)
			}
			return
		}
		r.exactly(comparison.ConfirmTime, 1000*roundTrips, 1010*roundTrips)
		mean := r.at(comparison.Mean).Value / 1000
		r.about(comparison.Backlog, 0.97*rate*mean, 1.03*rate*mean) // Little's law
		r.about(comparison.Lag, 0.97*rate*(mean-roundTrips), 1.03*rate*(mean-roundTrips))
		for _, m := range anomalies {
			r.exactly(m, 0, 0)
		}
		if hasComponents {
			r.component(comparison.Mean, "work", 0.2, 0.2)
		}
	})
}

// Without batching, every command costs the same, however often it is sent.
func TestTrafficDoesNotDependOnRunLength(t *testing.T) {
	testflags.OnlySlow(t)
	metrics := []comparison.Measure{comparison.Messages, comparison.Bytes}
	want := study(t, store(5), comparison.Study{Seeds: 5}, metrics...)
	for _, s := range []setup{store(1), store(1).lasting(4 * runLength), store(5).lasting(2)} {
		r := study(t, s, comparison.Study{Seeds: 30}, metrics...)
		for _, m := range metrics {
			r.about(m, 0.95*want.at(m).Value, 1.05*want.at(m).Value)
		}
	}
}

func TestLatencyComponents(t *testing.T) {
	r := study(t, store(5).with("sync=3ms"), comparison.Study{Seeds: 5, Why: true}, comparison.P50)
	r.component(comparison.P50, "disk", 3, 3)
	r.component(comparison.P50, "network", 1000*roundTrips, 1000*roundTrips)
}

// A single server with a fixed timeout elects itself as soon as that timeout expires.
func TestFixedElection(t *testing.T) {
	for _, timeout := range []float64{0.15, 0.3} {
		s := store(20).with("servers=1 election-spread=0s election-timeout=%v", duration(timeout))
		r := study(t, s, comparison.Study{Seeds: 3}, comparison.FirstLeader, comparison.FailedElections)
		r.exactly(comparison.FirstLeader, 1000*timeout, 1000*(timeout+roundTrips))
		r.exactly(comparison.FailedElections, 0, 0)
	}
}

// The formulas are those of an M/M/1 queue.
func TestQueueingTheory(t *testing.T) {
	testflags.OnlySlow(t)
	for _, u := range []float64{0.2, 0.6} {
		r := study(t, slowQueue(u).with("prefetch=8"), comparison.Study{Seeds: 10}, comparison.Mean, comparison.Backlog)
		r.about(comparison.Mean, 1000*workTime/(1-u), 1020*workTime/(1-u))
		r.about(comparison.Backlog, u/(1-u), 1.02*u/(1-u))
	}
	overloaded := study(t, slowQueue(1.3).with("prefetch=8"), comparison.Study{Seeds: 10}, comparison.Mean, comparison.Throughput)
	overloaded.about(comparison.Throughput, 0.98/workTime, 1/workTime)
	overloaded.exactly(comparison.Mean, math.Inf(1), math.Inf(1))

	// At twice its capacity, a short queue drops or rejects half of the messages.
	full := slowQueue(2).with("work-distribution=constant queue-limit=5")
	study(t, full.with("overflow=drop"), comparison.Study{Seeds: 5}, comparison.Losses).about(comparison.Losses, 49, 51)
	study(t, full.with("overflow=refuse"), comparison.Study{Seeds: 5}, comparison.Answered).about(comparison.Answered, 49, 51)
}

// A consumer that commits at fixed intervals lags by half an interval of messages.
func TestLogLag(t *testing.T) {
	const rate, interval = 20, 0.5
	s := builtIn("log-simple").lasting(runLength).with("publish-rate=%d work-time=1ms commit-interval=%v", rate, duration(interval))
	study(t, s, comparison.Study{Seeds: 5}, comparison.Lag).about(comparison.Lag, 0.95*rate*interval/2, 1.1*rate*interval/2)
}
