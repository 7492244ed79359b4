package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
)

// scale is an axis whose range has been decided. The range is in the units of the tick labels.
type scale struct {
	Axis
	low, high float64
}

// fit returns the scale for the given values and the ends of their intervals. If isTight is set, an
// automatic range need not include zero.
func (a Axis) fit(values, intervals []float64, isTight bool) scale {
	s := scale{Axis: a}
	s.low, s.high = a.automaticRange(slices.Concat(values, a.Ticks), intervals, isTight)
	if a.hasMin() {
		s.low = a.Min
	}
	if a.hasMax() {
		s.high = a.Max
	}
	switch {
	case s.low < s.high:
	case a.Log && a.hasMax():
		s.low = s.high / 10
	case a.Log:
		s.high = 10 * s.low
	case a.Percentile:
		s.high = a.value(a.coordinate(s.low) + 1)
	default:
		s.high = s.low + max(math.Abs(s.low), 1)
	}
	return s
}

func (a Axis) automaticRange(values, intervals []float64, isTight bool) (low, high float64) {
	if len(a.Names) > 0 {
		return -0.5, float64(len(a.Names)) - 0.5
	}
	lowest, highest := a.extremes(values)
	coverLow, coverHigh := a.extremes(a.Cover)
	if a.Percentile {
		return 0, max(highest, coverHigh, 90)
	}
	if !(lowest < 0) { // the confidence interval of a small count may extend below zero, but the axis should not
		intervals = slices.DeleteFunc(slices.Clone(intervals), func(end float64) bool { return end < 0 })
	}
	low, high = a.extremes(slices.Concat([]float64{lowest, highest}, intervals, a.Cover))
	if isTight && low <= high {
		low, high = a.padded(low, high)
	} else {
		low, high = a.rounded(low, high)
	}
	if coverLow < coverHigh && coverLow <= lowest {
		low = coverLow
	}
	if coverLow < coverHigh && coverHigh >= highest {
		high = coverHigh
	}
	return low, high
}

// extremes returns the minimum and maximum of the values that have a position on the axis. If there
// are no such values, low is greater than high.
func (a Axis) extremes(values []float64) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, v := range values {
		isNew := v < low || v > high
		if isNew && isFinite(a.coordinate(v)) {
			low, high = min(low, v), max(high, v)
		}
	}
	return low, high
}

// padded returns a range that extends slightly beyond low and high.
func (a Axis) padded(low, high float64) (_, _ float64) {
	const spare = 0.06
	switch {
	case a.Log:
		factor := math.Pow(max(high/low, 2), spare)
		return low / factor, high * factor
	case low == high:
		pad := max(math.Abs(low)/2, 1)
		return low - pad, high + pad
	}
	return low - spare*(high-low), high + spare*(high-low)
}

// rounded returns a range with round limits that covers low and high with a small margin.
func (a Axis) rounded(low, high float64) (_, _ float64) {
	switch {
	case low > high && a.Log:
		return 1, 10
	case low > high:
		return 0, 1
	case a.Log:
		return roundDown(low / 1.05), roundUp(high * 1.05)
	case low >= 0 && high == 0:
		return 0, 1
	case low >= 0:
		step := roundUp(high / 20)
		return 0, math.Ceil(high*1.05/step) * step
	}
	high = max(high, 0)
	margin := (high - low) / 20
	return low - margin, high + margin
}

// slack is the relative error that a computed value may have and still count as inside a range.
const slack = 1e-9

// isBelow and isAbove report whether v lies outside the range.
func (s scale) isBelow(v float64) bool { return v < s.low-s.tolerance(s.low) }

func (s scale) isAbove(v float64) bool { return v > s.high+s.tolerance(s.high) }

func (s scale) tolerance(limit float64) float64 {
	if s.Log {
		return slack * limit
	}
	return slack * (s.high - s.low)
}

func (s scale) cuts(v float64) bool { return s.isBelow(v) || s.isAbove(v) }

// limits reports whether the axis's Min or Max, rather than an automatic range, hides v.
func (s scale) limits(v float64) bool {
	belowMin, aboveMax := s.hasMin() && s.isBelow(v), s.hasMax() && s.isAbove(v)
	return belowMin || aboveMax
}

// on converts a value to a coordinate. It returns false if the value is outside the range.
func (s scale) on(v float64) (float64, bool) { return s.nearest(v), !math.IsNaN(v) && !s.cuts(v) }

// nearest converts a value to a coordinate, after moving it into the range.
func (s scale) nearest(v float64) float64 { return s.coordinate(min(max(v, s.low), s.high)) }

// place is like on, but also converts a value outside the range, if the scale has a position for it.
func (s scale) place(v float64) (float64, bool) {
	if at, ok := s.on(v); ok {
		return at, true
	}
	at := s.coordinate(v)
	return at, isFinite(at)
}

// apply sets the range and about count ticks of a gonum axis, in coordinates.
func (s scale) apply(axis *plot.Axis, count int) {
	axis.Min, axis.Max = s.coordinate(s.low), s.coordinate(s.high)
	axis.Tick.Marker = plot.ConstantTicks(s.ticks(count))
}

// inValues converts a gonum axis from coordinates to the units of the points, which layers use.
func (s scale) inValues(axis plot.Axis) plot.Axis {
	var ticks []plot.Tick
	for _, tick := range ticksOf(axis) {
		ticks = append(ticks, plot.Tick{Value: min(max(s.value(tick.Value), s.low), s.high) / s.factor(), Label: tick.Label})
	}
	axis.Min, axis.Max = s.low/s.factor(), s.high/s.factor()
	axis.Tick.Marker = plot.ConstantTicks(ticks)
	if !s.isLinear() { // gonum resamples an image on any scale other than plot.LinearScale, and loses pixels
		axis.Scale = normalizer{s.Axis}
	}
	return axis
}

// normalizer is a [plot.Normalizer] for an axis. Unlike plot.LogScale, it places zero far below the
// range instead of panicking.
type normalizer struct{ axis Axis }

func (n normalizer) Normalize(low, high, v float64) float64 {
	const far = 1e4 // axis lengths
	if n.axis.Log {
		v = max(v, 0)
	}
	if n.axis.Percentile {
		v = min(v, 100)
	}
	from, to := n.axis.coordinate(low), n.axis.coordinate(high)
	return min(max((n.axis.coordinate(v)-from)/(to-from), -far), far)
}

// isVisible reports whether any part of an interval lies within the range of a gonum axis.
func isVisible(axis plot.Axis, from, to float64) bool {
	return axis.Norm(max(from, to)) >= -slack && axis.Norm(from) <= 1+slack
}

// clipped returns the position of v as a fraction of the axis length, between 0 and 1.
func clipped(axis plot.Axis, v float64) float64 { return min(max(axis.Norm(v), 0), 1) }
