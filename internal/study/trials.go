package study

// The built-in comparisons in package comparison perform their own runs. This file lets them
// analyse and plot those runs in the same way as a study.

import (
	"time"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/measure/served"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Recording holds the causal information needed to compute a run's critical paths.
type Recording struct{ seen events }

// Record starts recording the run in w, which must not have started yet.
func (r *Recording) Record(w *sim.World, servers int) {
	r.seen.recordCauses(w, lab.Scenario{Servers: servers})
}

// GapBefore returns the critical path through the response gap that ends at the given time, or an
// empty path if there is no such gap.
func (r *Recording) GapBefore(result *lab.Result, answer time.Duration) critical.Path {
	run := newRun(result, r.seen)
	run.served.Window = served.Span{End: answer}
	// The run stops soon after this response, so requests that are still pending were not abandoned.
	run.served.Length = served.Forever
	for _, gap := range run.served.Gaps() {
		if gap.End == answer {
			return run.paths.Outage(gap.Span)
		}
	}
	return critical.Path{}
}

// MeanPoint returns a chart point at x that shows the mean of the given measurements, with its
// confidence interval.
func MeanPoint(x float64, trials []float64) Point {
	point := pointOf(MeanOf(trials))
	point.X = x
	return point
}

// DistributionCurve returns a curve that plots the given measurements against their percentiles,
// for a panel whose x axis is [RunsAxis].
func DistributionCurve(name string, trials []float64) Curve {
	readings := make([]reading, len(trials))
	for i, value := range trials {
		readings[i].value = value
	}
	noSeeds := make([]uint64, len(trials))
	return Curve{Name: name, Points: distributionOfRuns(readings, noSeeds).points()}
}
