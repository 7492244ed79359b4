package plots

import (
	"iter"
	"math"
	"slices"
	"strconv"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
)

// ticks returns about count ticks for the scale's range, in coordinates.
func (s scale) ticks(count int) (ticks []plot.Tick) {
	var values []float64
	switch {
	case len(s.Names) > 0:
		for i := range s.Names {
			values = append(values, float64(i))
		}
	case len(s.Ticks) > 0:
		values = slices.Compact(slices.Sorted(slices.Values(s.Ticks)))
	case s.Percentile:
		values = s.roundPercentiles()
	case !s.Log:
		return linearTicks(s.low, s.high, count)
	case s.high/s.low < 4: // the range may contain fewer than two labelled log ticks
		ticks = linearTicks(s.low, s.high, count)
		for i := range ticks {
			ticks[i].Value = math.Log10(ticks[i].Value)
		}
		return ticks
	default:
		return logTicks(s.low, s.high)
	}
	for _, value := range values {
		if at, ok := s.on(value); ok {
			ticks = append(ticks, plot.Tick{Value: at, Label: s.name(value)})
		}
	}
	return ticks
}

// mainPercentiles are the ticks of a percentile axis that take precedence if space is short.
var mainPercentiles = []float64{0, 50, 90, 99, 99.9, 99.99, 99.999, 99.9999}

// roundPercentiles returns the tick positions of a percentile axis. A short axis has additional ticks, and
// so do the limits that the author chose.
func (s scale) roundPercentiles() []float64 {
	values := slices.Clone(mainPercentiles)
	if s.coordinate(s.high)-s.coordinate(s.low) < 3-slack {
		values = append(values, 75, 95, 98, 99.5)
	}
	if s.hasMin() {
		values = append(values, s.Min, s.Max)
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// hasRoundTicks reports whether the layout may choose the ticks of a linear or logarithmic axis.
func (a Axis) hasRoundTicks() bool { return len(a.Names) == 0 && len(a.Ticks) == 0 && !a.Percentile }

func (s scale) spansDecade() bool { return s.Log && s.high/s.low >= 10-slack }

func ticksOf(axis plot.Axis) []plot.Tick { return axis.Tick.Marker.Ticks(axis.Min, axis.Max) }

// roundNumbers yields the sequence ..., 1, 2, 5, 10, 20, 50, ..., starting at 1e-9.
func roundNumbers() iter.Seq[float64] {
	return func(yield func(float64) bool) {
		for exponent := -9; ; exponent++ {
			for _, digit := range []float64{1, 2, 5} {
				if !yield(digit * math.Pow10(exponent)) {
					return
				}
			}
		}
	}
}

// roundUp rounds x up to 1, 2 or 5 times a power of ten.
func roundUp(x float64) float64 {
	for round := range roundNumbers() {
		if round >= x {
			return round
		}
	}
	panic("unreachable: roundNumbers is an infinite sequence")
}

// roundDown rounds x down to 1, 2 or 5 times a power of ten. The result is at least 1e-9.
func roundDown(x float64) float64 {
	last := 1e-9
	for round := range roundNumbers() {
		if round > x {
			break
		}
		last = round
	}
	return last
}

// linearTicks returns evenly spaced ticks at round values that divide the range from low to high
// into at most count intervals.
func linearTicks(low, high float64, count int) []plot.Tick {
	step := roundUp((high - low) / float64(count))
	var ticks []plot.Tick
	for n := range count + 1 {
		value := (math.Ceil(low/step)+float64(n))*step + 0 // adding zero turns -0 into +0
		if value > high+slack*math.Abs(high) {
			break
		}
		ticks = append(ticks, plot.Tick{Value: value, Label: formatDecimal(value, exponentOf(step))})
	}
	return ticks
}

// logTicks returns the ticks for a logarithmic axis, with labels at the powers of ten. If the axis
// spans less than a factor of 300, the ticks at 2 and 5 times a power of ten are labelled too.
func logTicks(low, high float64) []plot.Tick {
	short := high/low < 300
	var ticks []plot.Tick
	for exponent := exponentOf(low); exponent <= exponentOf(high); exponent++ {
		for digit := 1.0; digit < 10; digit++ {
			value := digit * math.Pow10(exponent)
			if value < low*(1-1e-9) || value > high*(1+1e-9) {
				continue
			}
			tick := plot.Tick{Value: math.Log10(value)}
			labelled := digit == 1
			if digit == 2 || digit == 5 {
				labelled = short
			}
			if labelled {
				tick.Label = formatDecimal(value, exponent)
			}
			ticks = append(ticks, tick)
		}
	}
	return ticks
}

// exponentOf returns the exponent of the largest power of ten that is at most x.
func exponentOf(x float64) int {
	// Add an epsilon to correct for rounding: math.Log10(1000) is slightly less than 3.
	return int(math.Floor(math.Log10(x) + 1e-9))
}

// formatDecimal formats x in decimal notation, with enough decimal places to show multiples of
// 10^exponent.
func formatDecimal(x float64, exponent int) string {
	return strconv.FormatFloat(x, 'f', max(0, -exponent), 64)
}

// threeDigits formats a non-negative number with at least three significant digits: 0.0123, 1.23,
// 1234.
func threeDigits(x float64) string {
	if x == 0 {
		return "0"
	}
	return formatDecimal(x, exponentOf(x)-2)
}

// spacedLogTicks returns round ticks for a logarithmic axis, as densely spaced as labels of the
// given size allow.
func spacedLogTicks(axis plot.Axis, length, label vg.Length) (ticks []plot.Tick) {
	digits := []float64{1}
	switch decade := length / vg.Length(axis.Max-axis.Min); {
	case decade*0.3 >= label:
		digits = []float64{1, 2, 5}
	case decade*0.47 >= label:
		digits = []float64{1, 3}
	}
	for exponent := int(math.Floor(axis.Min)); float64(exponent) <= axis.Max; exponent++ {
		for _, digit := range digits {
			value := digit * math.Pow10(exponent)
			if at := math.Log10(value); axis.Min-1e-9 <= at && at <= axis.Max+1e-9 {
				ticks = append(ticks, plot.Tick{Value: at, Label: formatDecimal(value, exponent)})
			}
		}
	}
	return ticks
}

// densestTicks returns round ticks for a linear x axis. It uses as many intervals as it can, up to
// ten, without the labels touching.
func densestTicks(axis plot.Axis, length vg.Length) (ticks []plot.Tick) {
	for count := 10; count >= 3; count-- {
		ticks = linearTicks(axis.Min, axis.Max, count)
		if len(ticks) < 2 {
			break
		}
		apart := vg.Length(axis.Norm(ticks[1].Value)-axis.Norm(ticks[0].Value)) * length
		if apart >= axis.Tick.Label.Width(ticks[len(ticks)-1].Label)+2*padding {
			break
		}
	}
	return ticks
}

// spacedLabels returns the ticks of a y axis, without the labels that would touch the previous label.
func spacedLabels(axis plot.Axis, length, fontSize vg.Length) []plot.Tick {
	ticks := slices.Clone(ticksOf(axis))
	free := vg.Length(math.Inf(-1))
	for i, tick := range ticks {
		at := vg.Length(axis.Norm(tick.Value)) * length
		switch {
		case tick.Label == "":
		case at-fontSize/2 < free:
			ticks[i].Label = ""
		default:
			free = at + fontSize/2 + padding
		}
	}
	return ticks
}
