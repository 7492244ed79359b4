package study

import (
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/measure/stats"
	"quorumlab/internal/text/digits"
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
		b.total = studentMean(collect(b.bySeed, split.total))
		b.total.partial = e.partial
	}
	return b
}

// amount returns the mean amount of the given component, which is zero if the component does not
// occur.
func (b breakdown) amount(part critical.Part) *amount { return cmp.Or(b.mean[part], &amount{}) }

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
	low, high := total.barAt(confidence) // finite even if the percentile has no upper bound
	slope := (high - low) / (2 * stats.StudentT(confidence, len(valid)-1) * total.standardError)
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
	e = e.withInterval().between(0, math.Inf(1))
	if b.total.NoUpperBound {
		return e.withoutUpperBound()
	}
	return e
}

// split divides a duration into latency components. It represents either the mean or the sum of a
// set of critical paths.
type split map[critical.Part]*amount

// amount holds the statistics for one component of a latency breakdown, such as the time spent
// waiting for disks.
type amount struct {
	Time  float64 `json:"ms"`
	Steps float64 `json:"steps"`
	// Share is the fraction of critical paths in which this latency component occurs. If paths are
	// summed, as for all of a run's outages, the sum counts as one path.
	Share float64 `json:"share"`
	// Details breaks Time down by subcategory (Step.Detail), such as the message type. Steps
	// without a subcategory are not included.
	Details map[string]float64 `json:"details,omitempty"`
}

func (s split) of(part critical.Part) *amount {
	a := s[part]
	if a == nil {
		a = &amount{Details: make(map[string]float64)}
		s[part] = a
	}
	return a
}

func (s split) time(parts ...critical.Part) (ms float64) {
	for _, part := range parts {
		if a := s[part]; a != nil {
			ms += a.Time
		}
	}
	return ms
}

// addPath adds one critical path to the latency breakdown s with the given weight, after
// multiplying the duration of each step by stretch.
func (s split) addPath(steps []critical.Step, weight, stretch float64) {
	for i, step := range steps {
		a := s.of(step.Part)
		ms := weight * stretch * digits.Milliseconds(step.Length())
		a.Time += ms
		a.Steps += weight
		if step.Detail != "" {
			a.Details[step.Detail] += ms
		}
		if firstStepOf(steps, step.Part) == i {
			a.Share += weight
		}
	}
}

func firstStepOf(steps []critical.Step, part critical.Part) int {
	return slices.IndexFunc(steps, func(s critical.Step) bool { return s.Part == part })
}

// add adds other to s with the given weight.
func (s split) add(other split, weight float64) {
	for _, part := range other.parts() {
		a, more := s.of(part), other[part]
		a.Time += weight * more.Time
		a.Steps += weight * more.Steps
		a.Share += weight * more.Share
		for detail, ms := range more.Details {
			a.Details[detail] += weight * ms
		}
	}
}

// parts returns the components that have a non-zero duration, in display order.
func (s split) parts() []critical.Part {
	var parts []critical.Part
	for part := range s {
		if s.time(part) > 0 {
			parts = append(parts, part)
		}
	}
	return ranked(parts)
}

// ranked sorts components into display order, and removes duplicates.
func ranked(parts []critical.Part) []critical.Part {
	slices.Sort(parts)
	slices.SortStableFunc(parts, func(a, b critical.Part) int { return a.Rank() - b.Rank() })
	return slices.Compact(parts)
}

func (s split) total() (ms float64) {
	for _, part := range s.parts() {
		ms += s[part].Time
	}
	return ms
}

// withoutSplitVotes returns a copy of s in which split votes are counted as failed elections.
func (s split) withoutSplitVotes() split {
	joined := split{}
	joined.add(s, 1)
	if votes := joined[critical.SplitVotes]; votes != nil {
		delete(joined, critical.SplitVotes)
		joined.add(split{critical.FailedElections: votes}, 1)
		joined[critical.FailedElections].Share = votes.Share
	}
	return joined
}

func meanSplit(paths []critical.Path) split {
	s := split{}
	for _, p := range paths {
		s.addPath(p.Steps, 1/float64(len(paths)), 1)
	}
	return s
}

func totalSplit(paths []critical.Path) split {
	s := split{}
	for _, p := range paths {
		s.addPath(p.Steps, 1, 1)
	}
	for _, a := range s {
		a.Share = 1
	}
	return s
}

// jobSplits stores the critical path of every job in a run. The encoding is compact, because a
// study retains this data for all of its runs.
type jobSplits struct {
	Kinds []stepKind `json:"kinds"`
	// Steps is a sequence of varints. Each job is encoded as its number of steps, followed by each
	// step's index in Kinds and its duration in nanoseconds.
	Steps []byte `json:"steps"`
}

type stepKind struct {
	Part   critical.Part `json:"part"`
	Detail string        `json:"detail,omitempty"`
}

func packJobs(paths []critical.Path) *jobSplits {
	j := &jobSplits{}
	for _, p := range paths {
		j.Steps = binary.AppendUvarint(j.Steps, uint64(len(p.Steps)))
		for _, step := range p.Steps {
			kind := slices.Index(j.Kinds, stepKind{step.Part, step.Detail})
			if kind < 0 {
				kind = len(j.Kinds)
				j.Kinds = append(j.Kinds, stepKind{step.Part, step.Detail})
			}
			j.Steps = binary.AppendUvarint(j.Steps, uint64(kind))
			j.Steps = binary.AppendUvarint(j.Steps, uint64(step.Length()))
		}
	}
	j.Steps = slices.Clone(j.Steps) // release the spare capacity
	return j
}

// all yields each job's latency in milliseconds, along with its steps. The slice of steps is reused
// between iterations. Iteration stops early if the data is corrupt.
func (j *jobSplits) all() iter.Seq2[float64, []critical.Step] {
	return func(yield func(float64, []critical.Step) bool) {
		var steps []critical.Step
		rest := j.Steps
		next := func() (uint64, bool) {
			value, size := binary.Uvarint(rest)
			rest = rest[max(size, 0):]
			return value, size > 0
		}
		for count, ok := next(); ok; count, ok = next() {
			steps = steps[:0]
			var took time.Duration
			for range count {
				kind, _ := next()
				length, complete := next()
				if !complete || kind >= uint64(len(j.Kinds)) {
					return
				}
				step := critical.Step{Part: j.Kinds[kind].Part, Detail: j.Kinds[kind].Detail}
				step.End = time.Duration(length)
				steps = append(steps, step)
				took += step.End
			}
			if !yield(digits.Milliseconds(took), steps) {
				return
			}
		}
	}
}

// side identifies one side of a comparison: a protocol within a row of the table.
type side struct {
	row      Row
	protocol int
}

func (s side) is(other side) bool {
	return s.row.index == other.row.index && s.protocol == other.protocol
}

func (s side) estimate() Estimate { return s.row.measured[s.protocol] }

func (s side) breakdown() breakdown {
	if s.row.breakdowns == nil {
		return breakdown{}
	}
	return s.row.breakdowns[s.protocol]
}

// claim records how much one latency component, such as disk time, differs between two
// measurements.
type claim struct {
	part critical.Part
	Difference
}

// A difference in a component is reported only if it reaches both of these thresholds.
const (
	minTimeFraction       = 0.01 // fraction of the slower data point's total time
	minDifferenceFraction = 0.1  // fraction of the difference between the totals
)

// claimsOf returns the components whose difference is both statistically significant and large
// enough to matter, largest first. It applies a Bonferroni correction for the given number of
// comparisons.
func claimsOf(slower, faster breakdown, comparisons int) (claims []claim) {
	if slower.mean == nil || faster.mean == nil {
		return nil
	}
	minDifference := max(minTimeFraction*slower.total.Value, minDifferenceFraction*(slower.total.Value-faster.total.Value))
	parts := ranked(append(slower.mean.parts(), faster.mean.parts()...))
	for _, part := range parts {
		d := Compare(faster.estimate(part), slower.estimate(part), 0, comparisons*len(parts))
		if d.isCertain() && math.Abs(d.Value) >= minDifference {
			claims = append(claims, claim{part, d})
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(b.Value, a.Value) })
	return claims
}

// largestPart returns the latency component in which the breakdown s exceeds the baseline beyond by
// the most, along with that excess. If beyond is nil, this is simply the largest component of s.
func largestPart(s, beyond split) []claim {
	if len(s.parts()) == 0 {
		return nil
	}
	extra := func(part critical.Part) float64 { return s.time(part) - beyond.time(part) }
	part := slices.MaxFunc(s.parts(), func(a, b critical.Part) int { return cmp.Compare(extra(a), extra(b)) })
	return []claim{{part, Difference{Value: extra(part)}}}
}

// detailsOf explains why a latency component takes longer in more than in less. It returns up to
// two subcategories, such as message types, that account for most of the extra time. It returns nil
// if there are none, or if the two measurements use different subcategories, as with the message
// types of two protocols.
func detailsOf(more, less *amount) (details []string) {
	const minCoverage = 0.75
	difference := more.Time - less.Time
	gains := make(map[string]float64)
	lost := 0.0
	for _, detail := range slices.Sorted(maps.Keys(less.Details)) {
		lost += max(0, less.Details[detail]-more.Details[detail])
	}
	for detail, ms := range more.Details {
		gains[detail] = ms - less.Details[detail]
	}
	if lost > (1-minCoverage)*difference {
		return nil
	}
	largestFirst := slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(gains))), func(a, b string) int {
		return cmp.Compare(gains[b], gains[a])
	})
	named := 0.0
	for _, detail := range largestFirst[:min(len(largestFirst), 2)] {
		details = append(details, critical.DetailLabel(detail))
		named += gains[detail]
		if named >= minCoverage*difference {
			return details
		}
	}
	return nil
}
