package study

import (
	"cmp"
	"math"
	"slices"

	"quorumlab/internal/study/critical"
)

// typical chooses the example of a point.
type typical struct {
	measure  Measure
	index    int // of the measure
	position int
	protocol int
	value    float64
	parts    []critical.Part // of which the example needs one, or nil
	bar      split           // the parts of a latency, or nil
}

// distance says how much a job differs from the point, in milliseconds. The parts count too: a message that takes
// the usual time only because its work is long would not show that most messages wait in the queue.
func (ty typical) distance(took float64, steps []critical.Step) float64 {
	distance := math.Abs(took - ty.value)
	if ty.bar == nil {
		return distance
	}
	path := critical.Path{Steps: steps}
	var shared float64
	for _, part := range ty.bar.parts() {
		shared += min(milliseconds(path.Time(part)), ty.bar.time(part))
	}
	return distance + (took - shared) + (ty.value - shared)
}

// timeIn returns the milliseconds that a split has of the wanted parts.
func (ty typical) timeIn(s split) (ms float64) {
	for _, part := range ty.parts {
		ms += s.time(part)
	}
	return ms
}

// accepts reports whether a path can be the example.
func (ty typical) accepts(steps []critical.Step) bool {
	return ty.parts == nil || slices.ContainsFunc(steps, func(s critical.Step) bool { return slices.Contains(ty.parts, s.Part) })
}

// seed returns the index of the outcome that is in the middle, or that has the job nearest to a percentile.
func (ty typical) seed(bySeed []*outcome) (index int, found bool) {
	var seeds []int
	sizes := make([]float64, len(bySeed))
	for i, o := range bySeed {
		sizes[i] = ty.sizeOf(o)
		if !o.missesLeader && !math.IsNaN(sizes[i]) {
			seeds = append(seeds, i)
		}
	}
	if len(seeds) == 0 {
		return 0, false
	}
	slices.SortStableFunc(seeds, func(a, b int) int { return cmp.Compare(sizes[a], sizes[b]) })
	if ty.measure.quantile > 0 {
		return seeds[0], true
	}
	return seeds[len(seeds)/2], true
}

// sizeOf returns the value of a run or of its part, or the distance of its nearest job from a percentile. It is NaN
// if the run can't be an example.
func (ty typical) sizeOf(o *outcome) float64 {
	var sizes []float64
	switch {
	case ty.parts == nil && ty.measure.quantile == 0:
		return o.values[ty.index]
	case ty.parts == nil && ty.bar == nil:
		for _, took := range o.latencies.sorted {
			sizes = append(sizes, math.Abs(took-ty.value))
		}
	case o.Causes == nil:
	case ty.measure.quantile == 0 && ty.timeIn(o.Causes.Splits[ty.index]) > 0:
		return ty.timeIn(o.Causes.Splits[ty.index])
	case ty.measure.quantile > 0 && o.Causes.Jobs != nil:
		for took, steps := range o.Causes.Jobs.all() {
			if ty.accepts(steps) {
				sizes = append(sizes, ty.distance(took, steps))
			}
		}
	}
	if len(sizes) == 0 {
		return math.NaN()
	}
	return slices.Min(sizes)
}

// example returns the period of a run that is nearest to a latency, or else the one in the middle.
func (ty typical) example(t Traced) Example {
	at, hasFault := t.firstFault()
	var periods []period
	switch {
	case ty.measure.isLatency, ty.measure.hasLimit() && !hasFault:
		periods = t.run.jobPeriods()
	case ty.measure.periods != nil:
		periods = ty.measure.periods(t.run)
	}
	var examples []Example
	for _, p := range periods {
		if e := t.example(p); e.Path.Length() > 0 && ty.accepts(e.Path.Steps) {
			examples = append(examples, e)
		}
	}
	if len(examples) == 0 {
		return Example{Result: t.run.Result, At: at}
	}
	if ty.measure.quantile > 0 || ty.measure.isLatency && ty.parts == nil {
		distance := func(e Example) float64 { return ty.distance(milliseconds(e.Path.Length()), e.Path.Steps) }
		return slices.MinFunc(examples, func(a, b Example) int { return cmp.Compare(distance(a), distance(b)) })
	}
	size := func(e Example) float64 {
		if ty.parts != nil {
			return ty.timeIn(totalSplit([]critical.Path{e.Path}))
		}
		return milliseconds(e.Path.Length())
	}
	slices.SortStableFunc(examples, func(a, b Example) int { return cmp.Compare(size(a), size(b)) })
	return examples[len(examples)/2]
}
