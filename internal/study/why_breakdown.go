package study

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/stats"
)

// breakdown holds the latency components of a data point, along with the per-seed data needed for
// significance tests. The zero value represents a data point without components.
type breakdown struct {
	mean  split
	total Estimate
	// bySeed holds the latency breakdown of each valid run, and weights holds each run's weight in
	// the average. The weights are normalised to a mean of 1.
	bySeed  []split
	weights []float64
	// shifts holds how far each run moves the estimated latency percentile, in milliseconds. It is
	// nil if the metric is a mean.
	shifts []float64
}

// breakdownsOf returns each protocol's breakdown for a row, given the row's position and metric
// index. It returns nil unless Study.Why is set and the metric has components.
func (t *Table) breakdownsOf(row Row, position, measure int) (all []breakdown) {
	if !t.plan.study.Why || !row.Measure.hasParts() {
		return nil
	}
	for protocol, e := range row.Estimates {
		valid, _ := t.validRuns(position, protocol)
		all = append(all, t.breakdownOf(valid, e, row.Measure, measure))
	}
	return all
}

// breakdownOf computes the breakdown of metric m, which has the given index, from a data point's
// valid runs.
func (t *Table) breakdownOf(valid []*outcome, e Estimate, m Measure, index int) (b breakdown) {
	switch {
	case !m.hasParts(), math.IsNaN(e.Value), e.Overloaded:
	case slices.ContainsFunc(valid, func(o *outcome) bool { return o.Causes == nil }):
	case m.quantile > 0:
		b = breakdownOfQuantile(valid, e, m.quantile)
	default:
		b = breakdownOfMean(valid, e, index, t.hidesSplitVotes)
	}
	if b.mean != nil && m.unit != "ms" { // the components of availability add up to the total outage time
		b.total = studentMean(collectSplits(b.bySeed, split.total))
		b.total.partial = e.partial
	}
	return b
}

// amount returns the mean amount of the given component, which is zero if the component does not
// occur.
func (b breakdown) amount(part critical.Part) *amount { return cmp.Or(b.mean[part], &amount{}) }

func collectSplits(bySeed []split, of func(split) float64) []float64 {
	all := make([]float64, len(bySeed))
	for i, s := range bySeed {
		all[i] = of(s)
	}
	return all
}

func breakdownOfMean(valid []*outcome, total Estimate, measure int, hidesSplitVotes bool) breakdown {
	b := breakdown{total: total}
	for _, o := range valid {
		s := o.Causes.Splits[measure]
		if hidesSplitVotes {
			s = s.withoutSplitVotes()
		}
		if !math.IsNaN(o.values[measure]) {
			b.bySeed = append(b.bySeed, s)
			b.weights = append(b.weights, 1)
		}
	}
	return b.withMean()
}

func (b breakdown) withMean() breakdown {
	b.mean = split{}
	for _, s := range b.bySeed {
		b.mean.add(s, 1/float64(len(b.bySeed)))
	}
	return b
}

// breakdownOfQuantile splits a percentile into components, by averaging the jobs whose latency is
// close to it. Each job is scaled to exactly the percentile's value, so that the components add up
// to that value.
func breakdownOfQuantile(valid []*outcome, total Estimate, q float64) breakdown {
	b := breakdown{total: total}
	radius := radiusAround(valid, total.Value, q)
	for _, o := range valid {
		sum, jobs := split{}, 0.0
		if o.Causes.Jobs == nil {
			return breakdown{}
		}
		for took, steps := range o.Causes.Jobs.all() {
			if math.Abs(took-total.Value) <= radius && took > 0 {
				sum.addPath(steps, 1, total.Value/took)
				jobs++
			}
		}
		b.bySeed = append(b.bySeed, sum)
		b.weights = append(b.weights, jobs)
	}
	meanJobs := stats.Mean(b.weights)
	if meanJobs == 0 {
		return breakdown{}
	}
	for i, sum := range b.bySeed {
		b.bySeed[i] = split{}
		b.bySeed[i].add(sum, 1/meanJobs)
		b.weights[i] /= meanJobs
	}
	// Each run's contribution to a percentile is expressed as a fraction of requests that are
	// slower. Convert it to milliseconds, using the slope implied by the percentile's confidence
	// interval.
	slope := (total.High - total.Low) / (2 * stats.StudentT(confidence, len(valid)-1) * total.standardError)
	for _, share := range total.bySeed {
		b.shifts = append(b.shifts, slope*share)
	}
	return b.withMean()
}

// radiusAround returns how close a request's latency must be to a percentile for the request to be
// included in that percentile's latency breakdown. The radius covers 40% as many requests as lie
// beyond the percentile, but is at most a quarter of its value. Requests are selected by latency
// rather than by rank, because the next slower ones may have been delayed by something entirely
// different.
func radiusAround(valid []*outcome, value, q float64) float64 {
	const minJobs = 5
	var distances []float64
	for _, o := range valid {
		for _, took := range o.latencies.sorted {
			distances = append(distances, math.Abs(took-value))
		}
	}
	sort.Float64s(distances)
	wanted := max(minJobs, int(0.4*min(q, 1-q)*float64(len(distances))))
	return min(distances[min(wanted, len(distances))-1], value/4)
}

// estimate returns the total time spent in the given components. For a mean, it uses Student's
// interval. For a percentile, it uses the interval of a ratio estimator, and assumes that the
// percentile's own uncertainty could lie in any component that is present.
func (b breakdown) estimate(parts ...critical.Part) Estimate {
	value := b.mean.time(parts...)
	bySeed := make([]float64, len(b.bySeed))
	shifted := make([]float64, len(b.bySeed))
	for i, s := range b.bySeed {
		bySeed[i] = value + s.time(parts...) - value*b.weights[i]
		shifted[i] = bySeed[i]
		if b.shifts != nil && value > 0 {
			shifted[i] += b.shifts[i]
		}
	}
	e := Estimate{Value: value, AtLeast: b.total.AtLeast, partial: b.total.partial, bySeed: shifted}
	e.standardError = max(stats.StandardError(bySeed), stats.StandardError(shifted))
	degrees := len(b.weights) - countOf(b.weights, 0) - 1
	e.partial = e.partial || degrees < FewestSeeds-1
	e.bounds = func(level float64) (low, high float64) {
		halfWidth := stats.StudentT(level, max(degrees, 1)) * e.standardError
		return value - halfWidth, value + halfWidth
	}
	return e.withInterval().between(0, math.Inf(1))
}
