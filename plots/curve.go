package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Curve is a series of points in ascending order of X. A point whose Y is NaN leaves a gap.
type Curve struct {
	// Name is shown in the legend. If it begins with "Raft" or "Paxos", in any case, the curve has the
	// colour of that protocol, and the other curves of the figure avoid both colours. Curves of one
	// protocol differ in dashes and markers.
	Name   string
	Points []Point
	// Band has the error of each point, such as a confidence interval. It is a light shade. A single
	// point, a curve without a line, and a curve on an axis with Names get error bars instead.
	Band  []Range
	Style CurveStyle
	// Series makes curves look alike: those with the same number have the same colour and dashes, for
	// example a measured curve and the published points. If no curve of a figure has a Series, each name
	// has its own look, and a curve without a name looks like the one before it.
	Series int
	// AtLeast has the X of the points that are only lower bounds. They get an arrow.
	AtLeast []float64
	// Overloaded has the X of the points that grow without limit. They get a double arrow, which is at the top
	// of the panel if their Y is NaN.
	Overloaded []float64
	// Parts divide each Y. A chart with parts is drawn as stacked bars, one for each curve and X. Of a part,
	// only Name, Points and Series count. Its Series selects one of 27 fills, or grey if it is negative.
	Parts []Curve
	// Labels stand beside their points on a [Slide], for example the numbers that its title names.
	Labels []Label
	// Verdicts stand above their X on a [Slide], or after their bars. Without room, only the first word is shown.
	// They compare the curve with the first one of its chart.
	Verdicts []Label
}

// Point is a point of a Curve.
type Point struct{ X, Y float64 }

// Range is the interval of Y at one X. If an end is NaN, the band has a gap.
type Range struct{ X, Low, High float64 }

// CurveStyle is how a curve is drawn.
type CurveStyle uint8

// The styles.
const (
	Line   CurveStyle = iota // through the points
	Step                     // in steps, for distributions
	Dots                     // filled points without a line
	Rings                    // hollow points without a line
	Dotted                   // a thin dotted line for a formula; dark grey unless it has a Series
	Marked                   // a line with a marker at each point; on an axis with Names, only the markers
	Bars                     // a bar from zero to each point, for an axis with Names
)

// Distribution returns the cumulative distribution of sorted values.
func Distribution(sorted []float64) []Point {
	if len(sorted) == 0 {
		return nil
	}
	points := []Point{{sorted[0], 0}}
	count := min(len(sorted), maxSteps)
	for i := 1; i <= count; i++ {
		rank := i * len(sorted) / count
		points = append(points, Point{sorted[rank-1], float64(rank) / float64(len(sorted))})
	}
	return points
}

// drawing is a curve in the coordinates of its plot. It is also the curve's sample in the legend.
type drawing struct {
	look       look
	style      CurveStyle
	pieces     []plotter.XYs // between the gaps
	bands      [][]Range     // between the gaps
	joined     bool          // by a line
	bars       bool          // instead of a band
	outOfRange int           // points that are not on the axes
	shift      float64       // along the x axis
	width      float64       // of a bar, along the x axis

	atLeast, overloaded plotter.XYs
	arrowOffset         vg.Length // moves the arrows at the top of the panel
}

// drawing places a curve on the axes of a plot.
func (c Curve) drawing(l look, x, y Axis, p *plot.Plot) *drawing {
	named := len(x.Names) > 0
	d := &drawing{look: l, style: c.Style, pieces: []plotter.XYs{nil}, bands: [][]Range{nil}}
	d.joined = c.Style != Dots && c.Style != Rings && c.Style != Bars && !(named && c.Style == Marked)
	d.bars = named || !d.joined
	d.atLeast = c.placeBounds(c.AtLeast, x, y)
	d.overloaded = c.placeBounds(c.Overloaded, x, y)
	for _, point := range c.Points {
		px, okX := x.on(point.X)
		py, okY := y.on(point.Y)
		last := len(d.pieces) - 1
		switch {
		case math.IsNaN(point.Y):
			d.pieces = append(d.pieces, nil)
		case okX && okY:
			d.pieces[last] = append(d.pieces[last], plotter.XY{X: px, Y: py})
		default:
			d.outOfRange++
		}
	}
	for _, r := range c.Band {
		px, ok := x.on(r.X)
		if !ok || math.IsNaN(r.Low) || math.IsNaN(r.High) {
			d.bands = append(d.bands, nil)
			continue
		}
		last := len(d.bands) - 1
		if len(d.bands[last]) > 0 && c.hasGap(x, d.bands[last][len(d.bands[last])-1].X, px) {
			d.bands = append(d.bands, nil)
			last++
		}
		d.bands[last] = append(d.bands[last], Range{px, y.nearest(r.Low, p.Y), y.nearest(r.High, p.Y)})
	}
	d.pieces = slices.DeleteFunc(d.pieces, func(piece plotter.XYs) bool { return len(piece) == 0 })
	d.bands = slices.DeleteFunc(d.bands, func(band []Range) bool { return len(band) == 0 })
	return d
}

// hasGap reports whether a point is missing between two positions.
func (c Curve) hasGap(x Axis, from, to float64) bool {
	return slices.ContainsFunc(c.Points, func(point Point) bool {
		if !math.IsNaN(point.Y) {
			return false
		}
		at, ok := x.on(point.X)
		return ok && from < at && at < to
	})
}

// dodge puts markers and error bars next to each other, on an axis with Names.
func dodge(drawings []*drawing) {
	drawings = slices.DeleteFunc(slices.Clone(drawings), func(d *drawing) bool { return d.style != Marked && d.style != Bars && len(d.bands) == 0 })
	step := min(0.26, 0.75/float64(len(drawings)))
	for i, d := range drawings {
		d.shift = step * (float64(i) - float64(len(drawings)-1)/2)
		d.width = 0.9 * step
	}
}

// plotterFunc is a function that is a plot.Plotter.
type plotterFunc func(draw.Canvas, *plot.Plot)

func (f plotterFunc) Plot(c draw.Canvas, p *plot.Plot) { f(c, p) }

func (d *drawing) at(c draw.Canvas, p *plot.Plot, x, y float64) vg.Point {
	return vg.Point{X: c.X(p.X.Norm(x + d.shift)), Y: c.Y(p.Y.Norm(y))}
}

// plotBars draws light bars, on which error bars and markers stay visible.
func (d *drawing) plotBars(c draw.Canvas, p *plot.Plot) {
	for _, top := range slices.Concat(d.pieces...) {
		left, right, bottom := top.X-d.width/2, top.X+d.width/2, max(0, p.Y.Min)
		corners := []vg.Point{d.at(c, p, left, bottom), d.at(c, p, left, top.Y), d.at(c, p, right, top.Y), d.at(c, p, right, bottom)}
		c.FillPolygon(faded(d.look.colour, 110), corners)
	}
}

func (d *drawing) plotBand(c draw.Canvas, p *plot.Plot) {
	if d.style == Bars {
		d.plotBars(c, p)
	}
	for _, band := range d.bands {
		var lower, upper []vg.Point
		for _, r := range band {
			lower = append(lower, d.at(c, p, r.X, r.Low))
			upper = append(upper, d.at(c, p, r.X, r.High))
		}
		if d.bars || len(band) == 1 {
			for i := range band {
				errorBar(c, d.look, lower[i], upper[i])
			}
			continue
		}
		slices.Reverse(lower)
		c.FillPolygon(faded(d.look.colour, 45), append(upper, lower...))
	}
}

func errorBar(c draw.Canvas, l look, low, high vg.Point) {
	const arm = 4 * point
	style := draw.LineStyle{Color: l.colour, Width: 1.1}
	c.StrokeLine2(style, low.X, low.Y, high.X, high.Y)
	c.StrokeLine2(style, low.X-arm, low.Y, low.X+arm, low.Y)
	c.StrokeLine2(style, high.X-arm, high.Y, high.X+arm, high.Y)
}

func (d *drawing) line() draw.LineStyle {
	if d.style == Dotted {
		return draw.LineStyle{Color: d.look.colour, Width: 1.2, Dashes: formulaDashes[d.look.pattern%len(formulaDashes)]}
	}
	return d.look.line()
}

func (d *drawing) plotLine(c draw.Canvas, p *plot.Plot) {
	if !d.joined {
		return
	}
	for _, piece := range d.pieces {
		line := plotter.Line{XYs: slices.Clone(piece), LineStyle: d.line()}
		for i := range line.XYs {
			line.XYs[i].X += d.shift
		}
		if d.style == Step {
			line.StepStyle = plotter.PostStep
		}
		line.Plot(c, p)
	}
}

func (d *drawing) marker() draw.GlyphStyle {
	switch d.style {
	case Marked, Bars:
		return d.look.marker()
	case Dots:
		return draw.GlyphStyle{Color: d.look.colour, Radius: 4, Shape: draw.CircleGlyph{}}
	case Rings:
		return draw.GlyphStyle{Color: d.look.colour, Radius: 5, Shape: ring{}}
	}
	return draw.GlyphStyle{Color: d.look.colour, Radius: 2, Shape: draw.CircleGlyph{}}
}

func (d *drawing) hasMarkers() bool { return d.style == Marked || !d.joined }

func (d *drawing) plotMarkers(c draw.Canvas, p *plot.Plot) {
	for _, piece := range d.pieces {
		if !d.hasMarkers() && len(piece) > 1 { // a line through one point would be invisible
			continue
		}
		for _, point := range piece {
			c.DrawGlyph(d.marker(), d.at(c, p, point.X, point.Y))
		}
	}
}

// Thumbnail implements plot.Thumbnailer.
func (d *drawing) Thumbnail(c *draw.Canvas) {
	centre := c.Center()
	if d.joined {
		c.StrokeLine2(d.line(), c.Min.X, centre.Y, c.Max.X, centre.Y)
	}
	if d.hasMarkers() {
		c.DrawGlyph(d.marker(), centre)
	}
}
