package plots

import (
	"image/color"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/latency"
)

// overTime lists the percentiles that LatencyQuantiles plots.
var overTime = []struct {
	percent int
	name    string
}{{50, "p50"}, {90, "p90"}, {99, "p99"}, {100, "max"}}

// LatencyQuantiles plots latency percentiles over time. A percentile is omitted for any interval in
// which fewer than five operations exceed it. Operations without a response are ranked as the
// slowest, with a latency based on how long the client waited. Faults are shaded, and leader
// changes are drawn as dashed lines.
func LatencyQuantiles(run Run) *Figure {
	total := latencyKindOf(run)
	p := newPlot(total.end, total.axis)
	operations, _ := total.measured(run)
	operations = slices.DeleteFunc(operations, func(o Operation) bool { return o.Outcome == Failed })
	end := max(endOfRun(run), endOfRun(Run{Operations: operations}))
	timeAxis(&p.X, end)
	latencyAxis(&p.Y, operations)
	figure := &Figure{Title: titled("Latency quantiles over time", run)}
	backdrop(p, run)
	width := binWidth(end, len(operations)/20) // p90 needs more operations per bin than throughput does
	binned := make([][]Operation, countInBins(nil, width, end).count())
	for _, o := range operations {
		i := min(int(endOf(o)/width), len(binned)-1)
		binned[i] = append(binned[i], o)
	}
	samples := make([]latency.Sample, len(binned))
	for i := range binned {
		samples[i] = sampleOf(binned[i])
	}
	part := panel{plot: p, faults: slices.Clone(run.Faults), height: soloHeight}
	part.x, part.y = total.axes()
	for i, q := range overTime {
		style := draw.LineStyle{Color: styleOf(OK, run).mark.Color, Width: lineWidth, Dashes: curveDashes[i]}
		if q.percent == 100 {
			style = draw.LineStyle{Color: black, Width: lineWidth / 2}
		}
		outlines := quantileLines(samples, width, end, q.percent, p.Y)
		for _, corner := range cornersOf(outlines...) {
			part.outline = append(part.outline, Point{corner.X, math.Pow(10, corner.Y)})
		}
		layer(p, plotterFunc(func(c draw.Canvas, p *plot.Plot) { // a latency of zero is at the bottom of the final range
			for _, outline := range quantileLines(samples, width, end, q.percent, p.Y) {
				line := plotter.Line{XYs: outline, LineStyle: style}
				line.Plot(c, p)
			}
		}))
		if len(outlines) > 0 {
			figure.addLegend(&plotter.Line{LineStyle: style}, "%s", q.name)
		}
	}
	switch {
	case len(run.Operations) == 0:
		layer(p, message("no operations"))
	case len(operations) == 0:
		layer(p, message("no successful operations"))
	}
	figure.addBackdropLegend(run)
	figure.note("Quantiles are computed over %v intervals, and shown only if at least five %ss exceed them.", width, total.noun)
	if unanswered := len(split(operations)[Unknown]); unanswered > 0 {
		figure.note("%s %s. Each is ranked as the slowest in its interval.", total.count(unanswered), total.unanswered)
	}
	total.noteEarly(figure, run)
	figure.panels = []panel{part}
	return figure
}

func (b bins) count() int { return len(b.counts) }

// quantileLines returns one percentile over time as a step function. The line is interrupted at
// bins that contain too few operations.
func quantileLines(binned []latency.Sample, width, end time.Duration, percent int, axis plot.Axis) (lines []plotter.XYs) {
	open := false
	for i, sample := range binned {
		if !sample.Enough(percent) {
			open = false
			continue
		}
		if !open {
			lines, open = append(lines, nil), true
		}
		left, right := time.Duration(i)*width, min(time.Duration(i+1)*width, max(end, width))
		if i == len(binned)-1 {
			right = max(end, width)
		}
		y := onLatencyAxis(axis, sample.Percentile(percent))
		last := len(lines) - 1
		lines[last] = append(lines[last], plotter.XY{X: left.Seconds(), Y: y}, plotter.XY{X: right.Seconds(), Y: y})
	}
	return lines
}

// Spread is the distribution of a measured value at each of a series of X values, for use with
// [Spreads].
type Spread struct {
	Name    string
	Samples []SpreadSample // in ascending order of X
	// Series selects the colour and dash pattern, like [Curve.Series].
	Series int
}

// SpreadSample contains the values measured at one X value.
type SpreadSample struct {
	X      float64
	Sorted []float64 // in ascending order
}

// SpreadStyle specifies how a [Spread] is drawn.
type SpreadStyle uint8

// The spread styles.
const (
	// Bands draws the median as a line, with shaded bands for the middle 50% and 90% of the values.
	Bands SpreadStyle = iota
	// Boxes draws a box from the first to the third quartile with a line at the median, and
	// whiskers to the 5th and 95th percentiles.
	Boxes
)

// Spreads returns a figure that shows how measured values vary, for example between seeds.
func Spreads(title string, x, y Axis, style SpreadStyle, spreads ...Spread) *Figure {
	figure := &Figure{Title: title}
	p := newPlot(x.Label, y.Label)
	var xs, ys []float64
	var outline []Point
	for _, s := range spreads {
		for _, sample := range s.Samples {
			if len(sample.Sorted) > 0 {
				xs = append(xs, sample.X)
				ys = append(ys, valueAt(sample.Sorted, 5), valueAt(sample.Sorted, 95))
				outline = append(outline, Point{sample.X, valueAt(sample.Sorted, 5)}, Point{sample.X, valueAt(sample.Sorted, 95)})
			}
		}
	}
	x.apply(&p.X, xs, 10)
	y.apply(&p.Y, ys, 6)
	if style == Boxes && len(x.Names) == 0 && !x.Log { // leave space for the first and last boxes
		p.X.Min, p.X.Max = p.X.Min-0.04*(p.X.Max-p.X.Min), p.X.Max+0.04*(p.X.Max-p.X.Min)
	}
	layer(p, grid())
	var curves []Curve
	for _, s := range spreads {
		curves = append(curves, Curve{Name: s.Name, Series: s.Series})
	}
	looks := looksOf(curves)
	for i, s := range spreads {
		if style == Bands {
			layer(p, spreadBand{s, looks[i], x, y})
		} else {
			layer(p, spreadBoxes{s, looks[i], x, y, i, len(spreads)})
		}
		figure.addLegend(&plotter.Line{LineStyle: looks[i].line()}, "%s", s.Name)
	}
	if len(xs) == 0 {
		layer(p, message("no data"))
	}
	if style == Bands {
		figure.note("Lines show the median. Shaded bands contain the middle 50%% and 90%% of the values.")
	} else {
		figure.note("Boxes contain the middle 50%% of the values, with a line at the median. Whiskers extend from the 5th to the 95th percentile.")
	}
	figure.panels = []panel{{plot: p, x: x, y: y, outline: outline, height: soloHeight, right: 2 * margin}}
	return figure
}

// valueAt returns a percentile of the sorted values, using the nearest-rank method.
func valueAt(sorted []float64, percent int) float64 {
	return sorted[max((len(sorted)*percent+99)/100, 1)-1]
}

// asIn returns the axis without its original range if [Figure.SetRange] has replaced that range in the
// given gonum axis.
func (a Axis) asIn(placed plot.Axis) Axis {
	if isClipping(placed) {
		return Axis{Log: a.Log}
	}
	return a
}

// spreadBand is a plotter that draws a Spread as a median line with shaded bands.
type spreadBand struct {
	Spread
	look look
	x, y Axis
}

func (s spreadBand) Plot(c draw.Canvas, p *plot.Plot) {
	style := s.look.line()
	for _, ends := range [][2]int{{5, 95}, {25, 75}} {
		lower, upper := s.path(&c, p, ends[0]), s.path(&c, p, ends[1])
		slices.Reverse(lower)
		if outline := append(upper, lower...); len(outline) > 2 {
			c.FillPolygon(faded(style.Color, 50), c.ClipPolygonXY(outline))
		}
	}
	c.StrokeLines(style, c.ClipLinesXY(s.path(&c, p, 50))...)
}

// path returns the canvas coordinates of the given percentile at each X value.
func (s spreadBand) path(c *draw.Canvas, p *plot.Plot, percent int) (points []vg.Point) {
	for _, sample := range s.Samples {
		if len(sample.Sorted) == 0 {
			continue
		}
		px, okX := s.x.asIn(p.X).on(sample.X)
		py, okY := s.y.asIn(p.Y).on(valueAt(sample.Sorted, percent))
		if okX && okY {
			points = append(points, vg.Point{X: c.X(p.X.Norm(px)), Y: c.Y(p.Y.Norm(py))})
		}
	}
	return points
}

// faded returns the given colour with its opacity set to alpha.
func faded(ink color.Color, alpha uint8) color.Color {
	r, g, b, _ := ink.RGBA()
	return color.NRGBA{R: uint8(r >> 8), G: uint8(g >> 8), B: uint8(b >> 8), A: alpha}
}

// spreadBoxes is a plotter that draws a Spread as box plots, offset so that they sit next to the
// boxes of other spreads.
type spreadBoxes struct {
	Spread
	look         look
	x, y         Axis
	index, total int
}

func (s spreadBoxes) Plot(c draw.Canvas, p *plot.Plot) {
	const slotWidth = 14 * point // width of a box, including its margins
	style := s.look.line()
	style.Dashes = nil
	shift := (vg.Length(s.index) - vg.Length(s.total-1)/2) * slotWidth
	for _, sample := range s.Samples {
		px, ok := s.x.asIn(p.X).on(sample.X)
		if !ok || len(sample.Sorted) == 0 || !isVisible(p.X, px, px) {
			continue
		}
		place := func(percent int) (float64, bool) { return s.y.asIn(p.Y).on(valueAt(sample.Sorted, percent)) }
		shows := func(from, to int) bool {
			low, hasLow := place(from)
			high, _ := place(to)
			return !hasLow || isVisible(p.Y, low, high)
		}
		middle := c.X(p.X.Norm(px)) + shift
		at := func(percent int) vg.Length {
			y, ok := place(percent)
			if !ok {
				return c.Min.Y
			}
			return min(max(c.Y(p.Y.Norm(y)), c.Min.Y), c.Max.Y)
		}
		left, right := middle-slotWidth/2+2, middle+slotWidth/2-2
		thin := style
		thin.Width = lineWidth / 2
		c.StrokeLine2(thin, middle, at(5), middle, at(25))
		c.StrokeLine2(thin, middle, at(75), middle, at(95))
		if shows(25, 75) {
			fillRectangle(&c, faded(style.Color, 70), left, at(25), right, at(75))
			c.StrokeLines(thin, boxOutline(left, at(25), right, at(75)))
		}
		if shows(50, 50) {
			c.StrokeLine2(style, left, at(50), right, at(50))
		}
	}
}

// boxOutline returns the closed path around a rectangle.
func boxOutline(left, bottom, right, top vg.Length) []vg.Point {
	start := vg.Point{X: left, Y: bottom}
	return []vg.Point{start, {X: right, Y: bottom}, {X: right, Y: top}, {X: left, Y: top}, start}
}
