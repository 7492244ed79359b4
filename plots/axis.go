package plots

import (
	"iter"
	"math"
	"strconv"
	"time"

	"gonum.org/v1/plot"
)

// roundNumbers yields the round numbers 1, 2, 5, 10, 20, 50, ..., starting at 1e-9.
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

// roundUp returns the smallest round number that is at least x.
func roundUp(x float64) float64 {
	for round := range roundNumbers() {
		if round >= x {
			return round
		}
	}
	panic("unreachable: the ladder has no end")
}

// roundDown returns the largest round number that is at most x, or 1e-9.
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

// milliseconds converts a duration to the unit of latency axes.
func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// timeAxis sets up an axis for the time since the start of a run.
func timeAxis(axis *plot.Axis, end time.Duration) {
	axis.Min, axis.Max = 0, end.Seconds()
	if end <= 0 {
		axis.Max = 1
	}
	axis.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick {
		return linearTicks(low, high, 12)
	})
}

// latencyAxis sets up a logarithmic axis in milliseconds with room for all latencies. Latencies of
// zero are drawn at its lower end.
//
// Technically the axis is linear and shows decimal logarithms, with milliseconds as tick labels.
// With a logarithmic scale, gonum/plot would reserve room for the axis label in the wrong place.
func latencyAxis(axis *plot.Axis, operations []Operation) {
	low, high := latencyRange(operations)
	axis.Min, axis.Max = math.Log10(low), math.Log10(high)
	axis.Tick.Marker = plot.ConstantTicks(logTicks(low, high))
}

// latencyRange returns round ends for a logarithmic axis in milliseconds.
func latencyRange(operations []Operation) (low, high float64) {
	low = math.Inf(1)
	for _, operation := range operations {
		if operation.Latency > 0 {
			low = min(low, milliseconds(operation.Latency))
			high = max(high, milliseconds(operation.Latency))
		}
	}
	if high == 0 { // no data
		low, high = 1, 1000
	}
	// Headroom of 10 % keeps marks off the frame.
	return roundDown(low / 1.1), roundUp(high * 1.1)
}

// onLatencyAxis returns the position of a latency on an axis made by latencyAxis.
func onLatencyAxis(axis plot.Axis, latency time.Duration) float64 {
	if latency <= 0 {
		return axis.Min
	}
	return math.Log10(milliseconds(latency))
}

// linearTicks returns ticks at multiples of a round number, about count at most.
func linearTicks(low, high float64, count int) []plot.Tick {
	step := roundUp((high - low) / float64(count))
	var ticks []plot.Tick
	for i := math.Ceil(low / step); i*step <= high*(1+1e-9); i++ {
		value := i*step + 0 // a negative zero becomes a plain one
		ticks = append(ticks, plot.Tick{Value: value, Label: formatDecimal(value, exponentOf(step))})
	}
	return ticks
}

// logTicks returns ticks for an axis of logarithms, with labels at the powers of ten. A short axis
// also has labels at 2 and 5 times a power of ten.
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
			if digit == 1 || short && (digit == 2 || digit == 5) {
				tick.Label = formatDecimal(value, exponent)
			}
			ticks = append(ticks, tick)
		}
	}
	return ticks
}

// exponentOf returns the exponent of the largest power of ten that is at most x.
func exponentOf(x float64) int {
	// The computed logarithm of 1000 is slightly below 3.
	return int(math.Floor(math.Log10(x) + 1e-9))
}

// formatDecimal formats a number without an exponent, down to the given power of ten.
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
