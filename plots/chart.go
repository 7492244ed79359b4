package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
)

// Chart is a pair of axes with curves, for example measured and published ones.
type Chart struct {
	Heading string // above the panel; may be empty
	X, Y    Axis
	Curves  []Curve
	Faults  []Band // shaded, if X is a time in seconds
	Key     string // stands before the names of the curves on a [Slide], and says what they are
}

// Charts draws a panel for each chart. Three or more panels are in rows of up to three. Two are side by side
// if a curve is [Marked], and else below each other, which leaves more room for detail. If the labels of
// the y axes repeat, each label gets a row or a column.
//
// The legend has one entry for each name of a curve. Curves without a name have none.
//
// Charts whose curves have Parts come first, as stacked bars with a legend of their own.
func Charts(title string, charts ...Chart) *Figure {
	figure := lineCharts(slices.DeleteFunc(slices.Clone(charts), Chart.isStacked))
	figure.Title = title
	figure.numbers = numbersOf(charts)
	figure.parts = partLegend(charts)
	for _, c := range charts {
		if c.isStacked() {
			figure.stacks = append(figure.stacks, c.stack())
		}
	}
	return figure
}

func lineCharts(charts []Chart) *Figure {
	var curves []Curve
	for _, c := range charts {
		curves = append(curves, c.Curves...)
	}
	figure := &Figure{columns: columnsFor(charts, curves)}
	charts = figure.abbreviateNames(charts)
	looks := looksOf(curves)
	inLegend := make(map[string]bool)
	outOfRange := 0
	for _, c := range charts {
		part, drawings := c.panel(looks[:len(c.Curves)], chartHeight(len(charts), figure.columns))
		looks = looks[len(c.Curves):]
		for i, curve := range c.Curves {
			part.curves = append(part.curves, curve.Name)
			outOfRange += drawings[i].outOfRange
			if curve.Name != "" && !inLegend[curve.Name] {
				inLegend[curve.Name] = true
				figure.addLegend(drawings[i], "%s", curve.Name)
			}
		}
		figure.panels = append(figure.panels, part)
	}
	figure.addBoundsLegend(curves)
	if slices.ContainsFunc(charts, func(c Chart) bool { return len(c.Faults) > 0 }) {
		figure.addLegend(shade(nil), "fault")
	}
	for i := figure.columns; i < len(charts); i++ {
		if slices.Equal(charts[i].Faults, charts[i-figure.columns].Faults) { // the panel above has their labels
			figure.panels[i].faults = nil
		}
	}
	alignColumns(figure.panels, figure.columns)
	if outOfRange > 0 {
		figure.note("%s points beyond the axes are not shown.", thousands(outOfRange))
	}
	return figure
}

// columnsFor returns the number of charts in a row.
func columnsFor(all []Chart, curves []Curve) int {
	for _, columns := range []int{3, 2, 4} {
		if isGrid(all, columns) {
			return columns
		}
	}
	charts := len(all)
	marked := slices.ContainsFunc(curves, func(c Curve) bool { return c.Style == Marked || c.Style == Bars })
	switch {
	case charts < 2, charts == 2 && !marked:
		return 1
	case charts == 2, charts == 4:
		return 2
	}
	return 3
}

// isGrid reports whether charts fill several rows, so that each row or each column has its own y axis.
func isGrid(charts []Chart, columns int) bool {
	if len(charts) <= columns || len(charts)%columns != 0 {
		return false
	}
	byRow, byColumn, differ := true, true, false
	for i, c := range charts {
		byRow = byRow && c.Y.Label == charts[i-i%columns].Y.Label
		byColumn = byColumn && c.Y.Label == charts[i%columns].Y.Label
		differ = differ || c.Y.Label != charts[0].Y.Label
	}
	return differ && (byRow || byColumn)
}

func chartHeight(charts, columns int) vg.Length {
	switch {
	case charts == 1:
		return soloHeight
	case charts == columns:
		return besideHeight
	case columns > 1:
		return gridHeight
	}
	return stackHeight
}

// panel returns the panel of a chart, and the drawing of each curve.
func (c Chart) panel(looks []look, height vg.Length) (panel, []*drawing) {
	p := newPlot(clean(c.X.Label), "")
	if height == gridHeight {
		for _, axis := range []*plot.Axis{&p.X, &p.Y} {
			axis.Label.TextStyle.Font = gridText.Font
			axis.Tick.Label.Font = gridText.Font
		}
	}
	p.Y.Label.Text = wrapLabel(c.Y.Label, p.Y.Label.TextStyle, height-tickHeight/2)
	xs, ys := c.values()
	c.X = c.X.aroundTicks(xs)
	c.X.apply(&p.X, xs, 10)
	c.Y.apply(&p.Y, ys, 6)
	if len(c.Y.Names) == 0 {
		spaceLabels(&p.Y, height-tickHeight, func(string) vg.Length { return 0.7 * tickText.Font.Size })
	}
	drawings := make([]*drawing, len(c.Curves))
	for i, curve := range c.Curves {
		drawings[i] = curve.drawing(looks[i], c.X, c.Y, p)
	}
	if len(c.X.Names) > 0 {
		dodge(drawings)
	} else {
		spreadArrows(drawings)
	}
	layer(p, grid(), shade(slices.Clone(c.Faults)))
	layer(p, layersOf(drawings)...)
	if !slices.ContainsFunc(ys, func(y float64) bool { return !math.IsNaN(y) }) && !slices.ContainsFunc(c.Curves, Curve.isOverloaded) {
		layer(p, message("no data"))
	}
	return panel{heading: c.Heading, plot: p, faults: slices.Clone(c.Faults), height: height, right: 2 * margin, fit: c.X.fitter()}, drawings
}

// layersOf orders the parts of some curves, so that no band covers a line, and no line covers a marker.
func layersOf(drawings []*drawing) (layers []plot.Plotter) {
	for _, d := range drawings {
		layers = append(layers, plotterFunc(d.plotBand))
	}
	for _, dashed := range []bool{false, true} { // a solid line shows through the gaps of a dashed one
		for _, d := range drawings {
			if (len(d.line().Dashes) > 0) == dashed {
				layers = append(layers, plotterFunc(d.plotLine))
			}
		}
	}
	for _, d := range drawings {
		layers = append(layers, plotterFunc(d.plotMarkers))
		layers = append(layers, plotterFunc(d.plotBounds))
	}
	return layers
}

// values returns what the axes need room for.
func (c Chart) values() (xs, ys []float64) {
	for _, curve := range c.Curves {
		for _, point := range curve.Points {
			xs = append(xs, point.X)
			ys = append(ys, point.Y)
		}
	}
	negative := slices.ContainsFunc(ys, func(y float64) bool { return y < 0 })
	for _, curve := range c.Curves {
		for _, r := range curve.Band {
			xs = append(xs, r.X)
			ys = append(ys, r.High)
			// The interval around a small count may reach below zero, but the axis should not.
			if r.Low >= 0 || negative {
				ys = append(ys, r.Low)
			}
		}
	}
	return xs, ys
}

// fitter returns a function that fits the texts of an x axis into a length.
func (a Axis) fitter() func(*plot.Axis, vg.Length) {
	named := len(a.Names) > 0
	round := !named && !a.Log && len(a.Ticks) == 0
	return func(axis *plot.Axis, length vg.Length) {
		axis.Label.Text = wrapLabel(axis.Label.Text, axis.Label.TextStyle, length+padding)
		if named {
			wrapNames(axis, length)
			return
		}
		if round {
			axis.Tick.Marker = plot.ConstantTicks(densestTicks(*axis, length))
		}
		spaceLabels(axis, length, axis.Tick.Label.Width)
	}
}
