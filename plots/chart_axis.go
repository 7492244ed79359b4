package plots

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
)

// Axis is an axis of a Chart. Points beyond its ends are left out.
type Axis struct {
	Label string
	// Min and Max are the ends. If both are zero, the axis fits the curves, and a linear one includes
	// zero, unless it is an x axis with Ticks. If only a positive Min is set, Max fits the curves.
	Min, Max float64
	Log      bool      // logarithmic; then only positive values are drawn
	Names    []string  // labels for the values 0, 1, 2, ...
	Ticks    []float64 // where the ticks are; empty: at round numbers
	Labels   []string  // for the Ticks, in their order; empty: their numbers
}

// apply sets up an axis with room for all values, and about this many ticks.
func (a Axis) apply(axis *plot.Axis, values []float64, ticks int) {
	low, high := a.limits(values)
	axis.Min, axis.Max = low, high
	if len(a.Names) > 0 {
		axis.Min, axis.Max = -0.5, float64(len(a.Names))-0.5
	} else if a.Log {
		axis.Min, axis.Max = math.Log10(low), math.Log10(high)
	}
	axis.Tick.Marker = plot.ConstantTicks(a.ticks(low, high, ticks))
}

// aroundTicks returns an x axis that reaches just beyond its ticks and the values.
func (a Axis) aroundTicks(values []float64) Axis {
	low, high := a.extremes(slices.Concat(values, a.Ticks))
	if len(a.Ticks) == 0 || a.Min != 0 || a.Max != 0 || low > high {
		return a
	}
	const spare = 0.06
	switch {
	case a.Log:
		factor := math.Pow(max(high/low, 2), spare)
		a.Min, a.Max = low/factor, high*factor
	case low == high:
		pad := max(math.Abs(low)/2, 1)
		a.Min, a.Max = low-pad, high+pad
	default:
		a.Min, a.Max = low-spare*(high-low), high+spare*(high-low)
	}
	return a
}

// limits returns the ends that are set, and chooses the others.
func (a Axis) limits(values []float64) (low, high float64) {
	low, high = a.ends(slices.Concat(values, a.Ticks))
	if a.Min == 0 && a.Max == 0 {
		return low, high
	}
	if a.Min > 0 || !a.Log {
		low = a.Min
	}
	if a.Max > 0 || a.Min < 0 && !a.Log {
		high = a.Max
	}
	switch {
	case low < high:
		return low, high
	case a.Log:
		return low, 10 * low
	}
	return low, low + max(math.Abs(low), 1)
}

// extremes returns the smallest and largest value that the axis can show. Without any, low is above high.
func (a Axis) extremes(values []float64) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) && !math.IsInf(v, 0) && (!a.Log || v > 0) {
			low, high = min(low, v), max(high, v)
		}
	}
	return low, high
}

// ends returns round ends for an axis with room for all values.
func (a Axis) ends(values []float64) (low, high float64) {
	low, high = a.extremes(values)
	switch {
	case low > high:
		return 1, 10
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

// ticks returns the ticks between two values.
func (a Axis) ticks(low, high float64, count int) (ticks []plot.Tick) {
	switch {
	case len(a.Names) > 0:
		for i, name := range a.Names {
			ticks = append(ticks, plot.Tick{Value: float64(i), Label: clean(name)})
		}
		return ticks
	case len(a.Ticks) > 0:
		for _, value := range slices.Compact(slices.Sorted(slices.Values(a.Ticks))) {
			at, ok := a.on(value)
			if ok {
				ticks = append(ticks, plot.Tick{Value: at, Label: a.name(value)})
			}
		}
		return ticks
	case !a.Log:
		return linearTicks(low, high, count)
	case high/low < 4: // less than two of the usual labels may fit
		ticks = linearTicks(low, high, count)
		for i := range ticks {
			ticks[i].Value = math.Log10(ticks[i].Value)
		}
		return ticks
	}
	return logTicks(low, high)
}

func (a Axis) hasName(value float64) bool {
	return value >= 0 && value < float64(len(a.Names)) && value == math.Trunc(value)
}

// name returns the name or the label of a value, or else its number.
func (a Axis) name(value float64) string {
	if a.hasName(value) {
		return clean(a.Names[int(value)])
	}
	if i := slices.Index(a.Ticks, value); i >= 0 && i < len(a.Labels) {
		return clean(a.Labels[i])
	}
	return formatNumber(value)
}

// formatNumber formats a number without an exponent, and without the noise of floating-point arithmetic.
func formatNumber(x float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', 9, 64), 64)
	return strconv.FormatFloat(rounded+0, 'f', -1, 64)
}

// on returns the position of a value on an axis, or false if it is beyond the axis.
func (a Axis) on(v float64) (float64, bool) {
	if math.IsNaN(v) || math.IsInf(v, 0) || a.Log && v <= 0 {
		return 0, false
	}
	if (a.Min != 0 || a.Max != 0) && v < a.Min || (a.Max != 0 || a.Min < 0) && v > a.Max {
		return 0, false
	}
	if a.Log {
		return math.Log10(v), true
	}
	return v, true
}

// nearest returns the position of a value, or the end of the axis beyond which it lies.
func (a Axis) nearest(v float64, axis plot.Axis) float64 {
	if a.Log {
		v = math.Log10(max(v, 0))
	}
	return min(max(v, axis.Min), axis.Max)
}

// wrapLabel breaks the label of an axis into lines of a length.
func wrapLabel(label string, style text.Style, length vg.Length) string {
	return strings.Join(wrapToFit(clean(label), style, length), "\n")
}

// densestTicks returns up to ten round ticks of a linear x axis, as many as have room for their labels.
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

// spaceLabels removes the labels that would touch the previous one. Extent returns the length of a label along
// the axis.
func spaceLabels(axis *plot.Axis, length vg.Length, extent func(string) vg.Length) {
	ticks := slices.Clone(axis.Tick.Marker.Ticks(axis.Min, axis.Max))
	free := vg.Length(math.Inf(-1))
	for i, tick := range ticks {
		if tick.Label == "" {
			continue
		}
		at := vg.Length(axis.Norm(tick.Value)) * length
		half := extent(tick.Label) / 2
		if at-half < free {
			ticks[i].Label = ""
		} else {
			free = at + half + padding
		}
	}
	axis.Tick.Marker = plot.ConstantTicks(ticks)
}
