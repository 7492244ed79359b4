package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/digits"
)

// barAxis converts a bar chart's values to x coordinates.
type barAxis struct {
	scale
	left, length vg.Length
}

func (a barAxis) at(value float64) vg.Length {
	return a.left + a.length*vg.Length((a.nearest(value)-a.low)/(a.high-a.low))
}

// drawChart draws one chart of the table, below its headings.
func (t *barTable) drawChart(c draw.Canvas, chart *panel) {
	const maxTextShare = 0.7 // of the chart's width
	texts := t.text.Width("≥ " + chart.numberText(chart.y.high, false))
	for _, other := range t.content.panels {
		if other.y.low == chart.y.low && other.y.high == chart.y.high { // equal values then have bars of equal length
			texts = max(texts, t.textWidth(other))
		}
	}
	axis := barAxis{chart.y, c.Min.X, c.Size().X - min(texts+2*padding, maxTextShare*c.Size().X)}
	top, groups := c.Max.Y, chart.groups
	for _, r := range t.rows {
		if len(groups) > 0 && groups[0].name == r.name {
			for _, b := range groups[0].bars {
				middle := t.middleOf(top, slices.Index(r.bars, b.name)) + t.lift()
				t.drawBar(c, axis, b, middle)
				t.drawText(c, axis, chart.textOf(b), b, middle)
			}
			groups = groups[1:]
		}
		top -= t.heightOf(r)
	}
	c.StrokeLine2(axisLine, axis.at(0), c.Max.Y, axis.at(0), top)
	if t.hasAxis {
		t.drawAxis(area(c, axis.left, top, axis.left+axis.length, c.Max.Y), chart.y)
	}
}

// textWidth returns the width of the longest text at the end of a chart's bars.
func (t *barTable) textWidth(chart *panel) (width vg.Length) {
	for _, g := range chart.groups {
		for _, b := range g.bars {
			if !math.IsNaN(b.total) {
				width = max(width, t.text.Width(chart.textOf(b)))
			}
		}
	}
	return width
}

func (t *barTable) drawAxis(c draw.Canvas, values scale) {
	axis := plot.Axis{Min: values.low, Max: values.high, Scale: plot.LinearScale{}}
	axis.Tick.Label = t.text
	ticks := values.ticks(10)
	if values.hasRoundTicks() {
		ticks = densestTicks(axis, c.Size().X*0.7)
	}
	drawXAxis(c, axis, ticks, nil, t.text)
}

func (t *barTable) drawBar(c draw.Canvas, axis barAxis, b stackedBar, middle vg.Length) {
	if math.IsNaN(b.total) {
		return
	}
	half := min(0.48*t.pitch-t.lift(), 0.42*t.pitch)
	if !b.isCovered() {
		fillRectangle(&c, b.colour, axis.at(min(b.total, 0)), middle-half, axis.at(max(b.total, 0)), middle+half)
	}
	sum := 0.0
	unmarked := axis.betweenBreaks(b)
	for _, s := range b.segments {
		own := t.content.fills[s.name]
		left, right := axis.at(sum), axis.at(sum+s.value)
		own.draw(&c, left, middle-half, right, middle+half)
		if sum > 0 && right-left > 2 { // separate segments that may look similar in greyscale
			c.StrokeLine2(draw.LineStyle{Color: white, Width: hairline}, left, middle-half, left, middle+half)
		}
		if half >= 7 && b.label == "" {
			s.label(c, own, max(left, unmarked.left), min(right, unmarked.right), middle)
		}
		sum += s.value
	}
	axis.drawBreaks(c, b, middle, half)
	if b.hasInterval() && !axis.isBelow(b.high) && !axis.isAbove(b.low) {
		t.drawInterval(c, axis, b, middle, half)
	}
}

func (t *barTable) drawInterval(c draw.Canvas, axis barAxis, b stackedBar, middle, half vg.Length) {
	y, arm := middle-half-0.7*t.lift(), 0.7*t.lift() // the caps touch the bar that they belong to
	if t.lift() == 0 {
		y, arm = middle, min(half/2, 4*point)
	}
	low, high := axis.at(b.low), axis.at(b.high)
	isCollapsed := high-low < minErrorBar && !axis.isAbove(b.high)
	if isCollapsed && t.lift() == 0 {
		return
	}
	c.StrokeLine2(intervalLine, low, y, high, y)
	if !axis.isBelow(b.low) {
		c.StrokeLine2(intervalLine, low, y-arm, low, y+arm)
	}
	wings := high
	if axis.isAbove(b.high) { // an arrowhead shows that the interval extends beyond the axis
		wings -= 2 * arm
	}
	c.StrokeLines(intervalLine, []vg.Point{{X: wings, Y: y - arm}, {X: high, Y: y}, {X: wings, Y: y + arm}})
}

func (b stackedBar) hasInterval() bool { return b.high > b.low && !b.isLowerBound() }

// breakInset is the distance between the end of a bar and the mark that shows that the axis cuts the bar.
const breakInset = 6 * point

// drawBreaks draws a white slash across each end of a bar that the axis cuts.
func (a barAxis) drawBreaks(c draw.Canvas, b stackedBar, middle, half vg.Length) {
	const lean = 2.5 * point
	slash := func(x vg.Length) {
		c.StrokeLine2(draw.LineStyle{Color: white, Width: 2.5}, x-lean, middle-half-1, x+lean, middle+half+1)
	}
	from, to := min(b.total, 0), max(b.total, 0)
	if a.at(to)-a.at(from) < 2*breakInset {
		return
	}
	if a.cuts(from) {
		slash(a.at(from) + breakInset)
	}
	if a.cuts(to) {
		slash(a.at(to) - breakInset)
	}
}

// betweenBreaks returns the interval in which the marks of drawBreaks do not cross a segment's label.
func (a barAxis) betweenBreaks(b stackedBar) extent {
	unmarked := extent{vg.Length(math.Inf(-1)), vg.Length(math.Inf(1))}
	if a.cuts(0) {
		unmarked.left = a.at(0) + 1.5*breakInset
	}
	if a.cuts(b.total) {
		unmarked.right = a.at(b.total) - 1.5*breakInset
	}
	return unmarked
}

// textOf returns the text at the end of a bar: its value, its marks and its label.
func (c *panel) textOf(b stackedBar) string {
	text := c.numberText(b.total, b.isLowerBound())
	switch {
	case math.IsNaN(b.total) && b.isOverloaded:
		text = "overloaded"
	case math.IsNaN(b.total) && b.label != "":
		return b.label
	case math.IsNaN(b.total):
		text = "no valid result"
	case b.isLowerBound():
		text = "≥ " + text
	case b.isUnstable:
		text += ", " + unstableText
	case b.band.isOpen():
		text += ", " + openText
	}
	if b.label == "" || b.label == text {
		return text
	}
	return text + " " + b.label
}

// numberText formats a bar's value. If any percentage is close to 100, as an availability is, small
// differences matter, so all of them have one decimal place.
func (c *panel) numberText(value float64, isLowerBound bool) string {
	isNearlyAll := func(g barGroup) bool {
		return slices.ContainsFunc(g.bars, func(b stackedBar) bool { return 90 < b.total && b.total < 100 })
	}
	if strings.HasSuffix(c.Y.Label, "(%)") && slices.ContainsFunc(c.groups, isNearlyAll) {
		return digits.Fixed(value, 1, isLowerBound)
	}
	return c.digits.Text(value, isLowerBound)
}

// drawText draws a bar's text at the end of the bar, or after the error bar if they would overlap.
func (t *barTable) drawText(c draw.Canvas, axis barAxis, text string, b stackedBar, middle vg.Length) {
	end := axis.at(max(b.total, 0))
	switch {
	case math.IsNaN(b.total):
		end = axis.at(0)
	case !b.hasInterval():
	case t.lift() == 0 && t.pitch >= 2.7*t.text.Font.Size && axis.at(b.high)-end > t.text.Width(text)+2*padding:
		middle += 0.85 * t.text.Font.Size // at the end of a long error bar, the number would seem to be its limit
	case t.lift() == 0 || t.pitch < 1.15*t.text.Font.Size:
		end = max(end, axis.at(b.high))
	}
	available := c.Max.X - end - padding
	const shortBar = 12 * point // below this length, a bar's segments are too small to see, so the text names the largest
	isShort := axis.at(b.total)-axis.at(0) < shortBar
	if part := b.mainPart(); part != "" && isShort && b.label == "" && t.text.Width(text+", mostly "+part) <= available {
		text += ", mostly " + part
	}
	if b.label != "" && t.text.Width(text) > available {
		t.content.report(fmt.Errorf("there is no space for the label %q; shorten or remove it, or widen the figure", b.label))
	}
	writeAround(c, t.text, end+padding, middle, shorten(text, t.text, available))
}

// mainPart returns the name of the component that accounts for more than half of the bar, or "" if
// there is no such component.
func (b stackedBar) mainPart() string {
	if len(b.segments) == 0 {
		return ""
	}
	largest := slices.MaxFunc(b.segments, func(a, b segment) int { return cmp.Compare(a.value, b.value) })
	if largest.value <= b.total/2 || largest.name == otherParts {
		return ""
	}
	return largest.name
}
