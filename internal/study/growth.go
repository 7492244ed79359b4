package study

import (
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/study/stats"
	"quorumlab/lab"
	"quorumlab/plots/data"
	"quorumlab/sim"
)

// A mean latency or backlog describes a steady state. This file finds out whether the runs have reached one.

// growth says how the backlog of a point's runs develops.
type growth int

const (
	steady     growth = iota
	unsettled         // it changes so slowly that the runs still show their empty start
	overloaded        // it grows up to the end
)

// batches is the number of equal parts of a run whose backlogs are compared.
const batches = 8

// backlogTrend is the mean backlog in each batch of a run.
type backlogTrend struct {
	Means [batches]float64 `json:"means"`
	// Disturbed means that a fault began or ended in the window, which also changes the backlog.
	Disturbed bool `json:"disturbed,omitempty"`
	// Recovering means that the run ends while the backlog of a fault shrinks.
	Recovering bool `json:"recovering,omitempty"`
}

// backlogTrend returns the zero value for a run whose backlog can't show an overload.
func (r *run) backlogTrend() (trend backlogTrend) {
	if r.Messages == nil && !slices.ContainsFunc(r.Scenario.Clients, func(l lab.Load) bool { return l.Rate > 0 }) {
		return trend // clients that wait for each answer slow down with the cluster
	}
	flow := r.served.Flow()
	phases := phasesOf(r.Faults, flow)
	stretch, faulty := lastingStretch(phases, flow)
	trend.Disturbed = len(phases) > 1
	trend.Recovering = r.endsRecovering(phases)
	width := stretch.Length() / batches
	lastBatches := served.Span{Start: stretch.End - 2*width, End: stretch.End}
	isOutage := r.served.Completed(r.served.Window) == 0 || faulty && r.served.Completed(lastBatches) == 0
	if width == 0 || isOutage {
		return trend
	}
	jobs := r.served.Waiting()
	if !faulty && r.Scenario.World.Network.Loss == 0 {
		jobs = withoutClientTimeouts(jobs)
	}
	batch := served.Span{End: stretch.Start}
	for i := range trend.Means {
		batch = served.Span{Start: batch.End, End: batch.End + width}
		trend.Means[i] = served.Backlog(jobs, batch)
	}
	return trend
}

// phase is a time in which no fault begins or ends.
type phase struct {
	served.Span
	active sim.Schedule
}

// phasesOf cuts a span at each start and end of a fault.
func phasesOf(faults sim.Schedule, whole served.Span) (phases []phase) {
	ends := []time.Duration{whole.End}
	for _, f := range faults {
		start, end := f.Window()
		ends = append(ends, start, end)
	}
	slices.Sort(ends)
	from := whole.Start
	for _, until := range slices.Compact(ends) {
		if until <= from && until != whole.End || until > whole.End {
			continue
		}
		p := phase{Span: served.Span{Start: from, End: until}}
		for _, f := range faults {
			if start, end := f.Window(); start <= from && (end == 0 || end >= until) {
				p.active = append(p.active, f)
			}
		}
		phases = append(phases, p)
		from = until
	}
	return phases
}

// lastingStretch returns the time that shows best whether the backlog would grow for ever, and whether it has
// faults. That is the longest phase with the same faults as the last one, because the backlog of an outage that is
// over says nothing about that. But if faults come and go in each batch, they are part of the steady state.
func lastingStretch(phases []phase, whole served.Span) (stretch served.Span, faulty bool) {
	if !slices.ContainsFunc(phases, func(p phase) bool { return p.Length() > whole.Length()/batches }) {
		return whole, true
	}
	longest := phases[len(phases)-1]
	for _, p := range phases {
		if p.Length() > longest.Length() && slices.Equal(p.active, longest.active) {
			longest = p
		}
	}
	return longest.Span, len(longest.active) > 0
}

// endsRecovering reports whether the backlog has shrunk in the last phase, but is still far above that of the first.
func (r *run) endsRecovering(phases []phase) bool {
	const far = 5
	jobs, last := r.served.Waiting(), phases[len(phases)-1]
	at := func(t time.Duration) float64 {
		return served.Backlog(jobs, served.Span{Start: t - 1, End: t})
	}
	return len(phases) > 1 && at(last.End) < at(last.Start) && at(last.End) > far*max(1, served.Backlog(jobs, phases[0].Span))
}

// isRecovering reports whether most runs of a point are.
func isRecovering(bySeed []backlogTrend) bool {
	others := slices.DeleteFunc(slices.Clone(bySeed), func(t backlogTrend) bool { return t.Recovering })
	return 2*len(others) < len(bySeed)
}

// withoutClientTimeouts lets the jobs without an answer wait for ever. If nothing loses requests, they are still in
// a server's queue, and the clients' timeout would only hide that it grows.
func withoutClientTimeouts(jobs []served.Job) []served.Job {
	jobs = slices.Clone(jobs)
	for i, j := range jobs {
		if j.Outcome == data.Unknown {
			jobs[i].End = served.Forever
		}
	}
	return jobs
}

// growthOf judges the runs of a point together, because one run can't tell growth from chance.
func growthOf(bySeed []backlogTrend) growth {
	if len(bySeed) < FewestSeeds {
		return steady
	}
	var quarters [4]float64
	var rises []float64
	for _, t := range bySeed {
		for i, backlog := range t.Means {
			quarters[i/2] += backlog / float64(2*len(bySeed))
		}
		rises = append(rises, stats.Mean(t.Means[batches-2:])-stats.Mean(t.Means[:2]))
	}
	const (
		minRise    = 0.25 // of the last backlog; one that grows evenly from zero has 0.86
		minStep    = 0.1  // of the rise, from each quarter to the next; even growth has 0.33
		certainty  = 0.99
		correlated = 0.45
	)
	rise := stats.Mean(rises)
	smallestStep := min(quarters[1]-quarters[0], quarters[2]-quarters[1], quarters[3]-quarters[2])
	isCertain := rise > stats.StudentT(certainty, len(rises)-1)*stats.StandardError(rises)
	if isCertain && rise > max(1, minRise*quarters[3]) && smallestStep > minStep*rise {
		return overloaded
	}
	late := stats.Mean(quarters[2:])
	hasRisen := late-meanOfFirstBatch(bySeed) > max(1, minRise*late)
	isDraining := quarters[3] < slices.Max(quarters[:])/2
	disturbed := slices.ContainsFunc(bySeed, func(t backlogTrend) bool { return t.Disturbed })
	if hasRisen && !isDraining && !disturbed && serialCorrelation(bySeed) > correlated {
		return unsettled
	}
	return steady
}

// startFactor returns how much higher the backlog is without the first batch, which began empty. The upper end of
// an interval allows for that. It is 1 if the backlog forgets quickly, or if faults decide it.
func startFactor(bySeed []backlogTrend) float64 {
	const correlated = 0.1
	later := 0.0
	for _, t := range bySeed {
		if t.Disturbed {
			return 1
		}
		later += stats.Mean(t.Means[1:]) / float64(len(bySeed))
	}
	if serialCorrelation(bySeed) > correlated {
		return max(1, batches*later/(meanOfFirstBatch(bySeed)+(batches-1)*later))
	}
	return 1
}

func meanOfFirstBatch(bySeed []backlogTrend) (first float64) {
	for _, t := range bySeed {
		first += t.Means[0] / float64(len(bySeed))
	}
	return first
}

// serialCorrelation is near zero if a batch has forgotten the one before it, and near one if it hasn't. It comes
// from von Neumann's ratio of the mean square successive difference to the variance.
func serialCorrelation(bySeed []backlogTrend) float64 {
	var all, squares []float64
	for _, t := range bySeed {
		all = append(all, t.Means[:]...)
		for i, next := range t.Means[1:] {
			squares = append(squares, (next-t.Means[i])*(next-t.Means[i]))
		}
	}
	return 1 - stats.Mean(squares)/(2*stats.Covariance(all, all))
}
