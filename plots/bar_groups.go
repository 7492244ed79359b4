package plots

import (
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
)

// barGroup contains the bars of all curves at one X value.
type barGroup struct {
	name string
	bars []stackedBar
}

type stackedBar struct {
	name             string
	total, low, high float64 // NaN if not available
	detail
	label    string // follows the value, and replaces the labels of the segments
	segments []segment
	curve    int // index into the chart's curves
	colour   color.Color
}

type segment struct {
	name  string
	value float64
}

// rows returns the X values of a bar chart. They are in ascending order, unless the points of some curve
// have another order, which then comes first.
func (c Chart) rows() (xs []float64) {
	var sorted []float64
	for _, curve := range c.Curves {
		var own []float64
		for _, p := range curve.Points {
			if c.showsRow(p.X) {
				own = append(own, p.X)
			}
		}
		if xs == nil && !slices.IsSorted(own) {
			xs = own
		}
		sorted = append(sorted, own...)
	}
	slices.Sort(sorted)
	for _, x := range slices.Compact(sorted) {
		xs = names.AppendNew(xs, x)
	}
	return xs
}

func (c Chart) showsRow(x float64) bool {
	isBelow, isAbove := c.X.hasMin() && x < c.X.Min, c.X.hasMax() && x > c.X.Max
	return isFinite(x) && !isBelow && !isAbove
}

// barGroups converts the chart to stacked bars, grouped by X.
func (c Chart) barGroups() (groups []barGroup) {
	index := make(map[float64]int)
	for _, x := range c.rows() {
		index[x] = len(groups)
		groups = append(groups, barGroup{name: c.X.name(x)})
	}
	for i, curve := range c.Curves {
		details := curve.details()
		for _, p := range curve.Points {
			if row, ok := index[p.X]; ok {
				bar := curve.barAt(p, details.at(p.X))
				bar.curve = i
				groups[row].bars = append(groups[row].bars, bar)
			}
		}
	}
	return groups
}

func (c Curve) barAt(p Point, d detail) stackedBar {
	b := stackedBar{name: clean(c.Name), total: p.Y, low: d.band.Low, high: d.band.High, detail: d}
	if !isFinite(p.Y) {
		b.total = math.NaN()
	}
	for _, l := range c.Labels {
		if l.X == p.X {
			b.label = strings.TrimSpace(b.label + " " + clean(l.Text))
		}
	}
	for _, part := range c.Parts {
		if value := part.valueAt(p.X); value > 0 && b.total > 0 {
			b.segments = append(b.segments, segment{clean(part.Name), value})
		}
	}
	return b
}

// sum returns the total of the bar's segments.
func (b stackedBar) sum() (sum float64) {
	for _, s := range b.segments {
		sum += s.value
	}
	return sum
}

// isCovered reports whether the bar's segments leave no visible part of the bar itself.
func (b stackedBar) isCovered() bool { return len(b.segments) > 0 && b.sum() >= (1-minVisible)*b.total }

// extent returns the largest value that the group's axis must cover. Error bars count only up to
// twice the length of their bar, so that one wide interval does not shrink all the bars.
func (g barGroup) extent() (extent float64) {
	for _, b := range g.bars {
		if b.total > 0 {
			extent = max(extent, b.total)
		}
		extent = max(extent, b.sum())
		if b.high > b.total {
			extent = max(extent, min(b.high, 2*b.total))
		}
	}
	return extent
}

// label draws the segment's name and value inside the segment. If they do not fit, it draws only
// the value, or nothing at all.
func (s segment) label(c draw.Canvas, background fill, left, right, middle vg.Length) {
	style := laneText
	style.Color = background.textColour()
	for _, label := range []string{s.name + ": " + roundedText(s.value), roundedText(s.value)} {
		width := style.Width(label)
		if width+1.5*padding > right-left {
			continue
		}
		start := (left + right - width) / 2
		if background.pattern != plainFill {
			fillRectangle(&c, background.colour, start-2, middle-7, start+width+2, middle+7)
		}
		writeAround(c, style, start, middle, label)
		return
	}
}

// roundedText formats a value with two significant digits, or as an integer if it is larger.
func roundedText(value float64) string { return digits.Two.Text(value, false) }

func (b stackedBar) isLowerBound() bool { return b.isAtLeast || b.isOverloaded }

// barScale returns the value axis of a bar chart, which is one of the given charts.
func (c Chart) barScale(all []Chart) scale {
	shared := c.Y
	low, high := sharedRange(all, c)
	shared.Cover = []float64{low, high}
	return shared.fit(nil, nil, false)
}

// sharedRange returns the automatic value range for one bar chart (own) among charts. All bar charts of
// the same metric share a range so that their bars can be compared.
func sharedRange(charts []Chart, own Chart) (low, high float64) {
	for _, c := range charts {
		if !c.hasBars() || c.Y.Label != own.Y.Label {
			continue
		}
		lowest, highest := c.Y.extremes(slices.Concat(c.Y.Cover, c.Y.Ticks))
		low, high = min(low, lowest), max(high, highest)
		for _, g := range c.barGroups() {
			high = max(high, g.extent())
			for _, b := range g.bars {
				if b.total < 0 {
					low = min(low, b.total)
				}
				if b.total <= 0 && b.high > high && !math.IsInf(b.high, 0) {
					high = b.high
				}
				if b.low < low && !math.IsInf(b.low, 0) {
					low = b.low
				}
			}
		}
	}
	if low == high {
		return 0, 1
	}
	return low, high
}

// sharedDigits returns the precision for the value labels in one bar chart (own) among charts. All
// bar charts of the same metric use the same precision.
func sharedDigits(charts []Chart, own Chart) digits.Count {
	var numbers []digits.Number
	for _, c := range charts {
		if !c.hasBars() || c.Y.Label != own.Y.Label {
			continue
		}
		for _, g := range c.barGroups() {
			for _, b := range g.bars {
				numbers = append(numbers, digits.Number{Value: b.total, IsLowerBound: b.isLowerBound()})
			}
		}
	}
	return digits.Needed(numbers...)
}
