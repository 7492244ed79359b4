package plots

import (
	"cmp"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// drawChart draws one line chart, whose plot fills the canvas.
func (g *lineGrid) drawChart(c draw.Canvas, chart *panel, endsRow, labelsX bool) {
	p := g.withSpacedTicks(chart, c.Size())
	for _, tick := range ticksOf(p.Y) {
		if y := c.Y(p.Y.Norm(tick.Value)); tick.Label != "" {
			if len(chart.Y.Names) == 0 {
				c.StrokeLine2(gridLine, c.Min.X, y, c.Max.X, y)
			}
			writeAround(c, g.text, c.Min.X-1.5*padding-g.text.Width(tick.Label), y, tick.Label)
		}
	}
	inValues := chart.inValues(*p)
	faultShades(chart.Faults).Plot(c, inValues)
	g.content.report(chart.plotLayers(c, inValues))
	leaderChanges(chart.LeaderChanges).Plot(c, inValues)
	c.StrokeLine2(axisLine, c.Min.X, c.Min.Y, c.Min.X, c.Max.Y)
	switch {
	case !labelsX:
		c.StrokeLine2(axisLine, c.Min.X, c.Min.Y, c.Max.X, c.Min.Y)
	case len(chart.X.Names) > 0:
		g.drawCategories(c, chart)
	default:
		drawXAxis(c, p.X, ticksOf(p.X), g.importantPositions(), g.text)
	}
	plotCurves(c, p, chart.drawings)
	if notice := chart.notice(); notice != "" {
		writeAround(c, g.text, c.Center().X-g.text.Width(notice)/2, c.Center().Y, notice)
	}
	g.content.report(chart.drawLabels(c, p, g.text))
	if g.names > 0 && endsRow {
		g.drawNames(c, p, chart)
	}
}

// withSpacedTicks returns a copy of the chart's plot with as many ticks as suit the given size.
func (g *lineGrid) withSpacedTicks(chart *panel, size vg.Point) *plot.Plot {
	p := chart.plot
	if chart.Y.hasRoundTicks() && chart.y.spansDecade() {
		p.Y.Tick.Marker = plot.ConstantTicks(spacedLogTicks(p.Y, size.Y, g.text.Font.Size+padding))
	}
	p.Y.Tick.Marker = plot.ConstantTicks(spacedLabels(p.Y, size.Y, g.text.Font.Size))
	switch {
	case !chart.X.hasRoundTicks():
	case !chart.X.Log:
		p.X.Tick.Marker = plot.ConstantTicks(densestTicks(p.X, size.X))
	case chart.x.spansDecade():
		label := g.text.Width(formatNumber(roundUp(chart.x.high))) + 2*padding
		p.X.Tick.Marker = plot.ConstantTicks(spacedLogTicks(p.X, size.X, label))
	}
	return &p
}

// importantPositions returns the x coordinates whose ticks take precedence. They come from all the charts,
// so that equal axes have equal ticks.
func (g *lineGrid) importantPositions() (positions []float64) {
	for _, c := range g.charts {
		positions = append(positions, c.labelledPositions()...)
		if c.X.Percentile {
			for _, percent := range mainPercentiles {
				positions = append(positions, c.X.coordinate(percent))
			}
		}
	}
	return positions
}

// notice returns the text that fills a plot without any visible data, or "" if there is such data.
func (c *panel) notice() string {
	hasContent := func(d *drawing) bool { return !d.isEmpty() || (len(d.bands) > 0 && d.outside == 0) }
	hasLabels := func(curve Curve) bool { return len(curve.Labels) > 0 }
	switch {
	case len(c.layers()) > 0, slices.ContainsFunc(c.drawings, hasContent):
		return ""
	case c.omissions().isAnyCut:
		return "out of range"
	case slices.ContainsFunc(c.Curves, hasLabels):
		return ""
	}
	return cmp.Or(c.absent, "no data")
}

// drawXAxis draws an x axis along the bottom of the canvas. If the tick labels would overlap,
// priority goes to the labels at the important positions, then to the last label, and then to the
// rest from left to right. A tick whose label does not fit is omitted.
func drawXAxis(c draw.Canvas, axis plot.Axis, ticks []plot.Tick, important []float64, style text.Style) {
	c.StrokeLine2(axisLine, c.Min.X, c.Min.Y, c.Max.X, c.Min.Y)
	ticks = slices.DeleteFunc(slices.Clone(ticks), func(t plot.Tick) bool { return t.Label == "" })
	if len(ticks) > 0 {
		ticks = slices.Concat(ticks[len(ticks)-1:], ticks[:len(ticks)-1])
	}
	rank := func(t plot.Tick) int { return min(slices.Index(important, t.Value), 0) }
	slices.SortStableFunc(ticks, func(a, b plot.Tick) int { return rank(b) - rank(a) })
	var taken []extent
	for _, tick := range ticks {
		x, width := c.X(axis.Norm(tick.Value)), style.Width(tick.Label)
		left := min(max(x-width/2, c.Min.X-2*padding), c.Max.X+2*padding-width)
		touches := func(e extent) bool { return left < e.right+padding && e.left < left+width+padding }
		if !slices.ContainsFunc(taken, touches) {
			taken = append(taken, extent{left, left + width})
			c.StrokeLine2(axisLine, x, c.Min.Y, x, c.Min.Y-padding)
			writeAround(c, style, left, c.Min.Y-2*padding-style.Font.Size/2+1, tick.Label)
		}
	}
}
