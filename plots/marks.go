package plots

import (
	"image/color"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// arrow is an arrow attached to a data point. One arrowhead indicates a lower bound, and two indicate an
// overloaded system.
type arrow struct{ headers int }

const arrowLength = 19 * point

// draw draws the arrow along a vector.
func (a arrow) draw(c draw.Canvas, l look, from, vector vg.Point) {
	const arm = 4 * point
	style := draw.LineStyle{Color: l.colour, Width: 1.6}
	c.StrokeLines(style, []vg.Point{from, from.Add(vector)})
	along := vector.Scale(1 / vg.Length(gap(vg.Point{}, vector)))
	across := vg.Point{X: along.Y, Y: along.X}.Scale(arm)
	for i := range a.headers {
		tip := from.Add(vector).Sub(along.Scale(vg.Length(i) * (arm + 1)))
		base := tip.Sub(along.Scale(arm))
		c.StrokeLines(style, []vg.Point{base.Sub(across), tip, base.Add(across)})
	}
}

// Thumbnail implements plot.Thumbnailer.
func (a arrow) Thumbnail(c *draw.Canvas) {
	a.draw(*c, look{colour: black}, vg.Point{X: c.Center().X, Y: c.Min.Y}, vg.Point{Y: c.Size().Y})
}

const (
	unstableText = "not stabilised"
	openText     = "no upper bound"
)

// openMark is the solid arrowhead at the top of an error bar without an upper bound.
type openMark struct{}

func (openMark) draw(c draw.Canvas, colour color.Color, tip vg.Point) {
	const halfWidth, length = 4 * point, 8 * point
	c.FillPolygon(colour, []vg.Point{tip, tip.Add(vg.Point{X: -halfWidth, Y: -length}), tip.Add(vg.Point{X: halfWidth, Y: -length})})
}

// Thumbnail implements plot.Thumbnailer.
func (m openMark) Thumbnail(c *draw.Canvas) {
	x := c.Center().X
	c.StrokeLine2(draw.LineStyle{Color: black, Width: 1.1}, x, c.Min.Y, x, c.Center().Y)
	m.draw(*c, black, vg.Point{X: x, Y: c.Max.Y})
}

// unstableMark is the dotted ring around a point that has not stabilised.
type unstableMark struct{}

func (unstableMark) draw(c draw.Canvas, at vg.Point, radius vg.Length) {
	var path vg.Path
	path.Move(vg.Point{X: at.X + radius, Y: at.Y})
	path.Arc(at, radius, 0, 2*math.Pi)
	path.Close()
	c.SetLineStyle(draw.LineStyle{Color: black, Width: 1.1, Dashes: []vg.Length{2, 2}})
	c.Stroke(path)
}

// Thumbnail implements plot.Thumbnailer.
func (m unstableMark) Thumbnail(c *draw.Canvas) { m.draw(*c, c.Center(), c.Size().Y/2) }

// placeMarks converts the curve's marked points and horizontal intervals to plot coordinates. The Y
// coordinate of an arrow is NaN if its point has no value or lies above the plot.
func (d *drawing) placeMarks(c Curve, x, y scale) {
	details := c.details()
	for _, point := range c.Points {
		own, ok := details[point.X]
		px, okX := x.on(point.X)
		if !ok || !okX || y.isBelow(y.height(point.Y)) { // an arrow at the top would suggest a high value
			continue
		}
		py, okY := y.on(y.height(point.Y))
		if !okY {
			py = math.NaN()
		}
		at := plotter.XY{X: px, Y: py}
		switch {
		case own.isOverloaded:
			d.overloaded = append(d.overloaded, at)
		case own.isUnstable && okY:
			d.unstable = append(d.unstable, at)
		}
		if own.band.isOpen() && d.bars {
			d.open = append(d.open, at)
		}
		if own.isAtLeast && !d.crowdsArrow(px, x) {
			d.atLeast = append(d.atLeast, at)
		}
		if r := own.xBand; r.isValid() && okY {
			e := xError{py, x.intervalEnd(r.Low), r.High}
			if !math.IsInf(r.High, 1) {
				e.high = x.intervalEnd(r.High)
				d.isAnyCut = d.isAnyCut || x.limits(r.Low) || x.limits(r.High)
			}
			d.xErrors = append(d.xErrors, e)
		}
	}
}

// crowdsArrow reports whether an arrow at the given coordinate would be too close to the previous arrow
// on a line without markers, whose points may be dense.
func (d *drawing) crowdsArrow(at float64, x scale) bool {
	const maxArrows = 20
	if d.hasMarkers() || len(d.atLeast) == 0 {
		return false
	}
	return math.Abs(at-d.atLeast[len(d.atLeast)-1].X) < (x.coordinate(x.high)-x.coordinate(x.low))/maxArrows
}

// plotMarks draws the arrows and rings on a curve's points. Arrows for points without a value are drawn
// at the top of the panel, next to the arrows of other curves.
func (d *drawing) plotMarks(c draw.Canvas, p *plot.Plot) {
	const ringRadius = 8.5 * point
	for i, points := range []plotter.XYs{d.atLeast, d.overloaded} {
		for _, bound := range points {
			from := d.at(c, p, bound.X, bound.Y)
			if math.IsNaN(bound.Y) {
				from = vg.Point{X: from.X + d.arrowOffset, Y: c.Max.Y - arrowLength}
			}
			arrow{headers: i + 1}.draw(c, d.look, from, vg.Point{Y: arrowLength})
		}
	}
	for _, xy := range d.open {
		openMark{}.draw(c, d.look.colour, d.at(c, p, xy.X, p.Y.Max))
	}
	for _, xy := range d.unstable {
		unstableMark{}.draw(c, d.at(c, p, xy.X, xy.Y), ringRadius)
	}
}

// arrowOvershoot returns how far the drawings' arrows extend above a plot of the given height. The
// result is negative if they stay within the plot.
func arrowOvershoot(drawings []*drawing, p *plot.Plot, height vg.Length) vg.Length {
	overshoot := -height
	for _, d := range drawings {
		for _, bound := range slices.Concat(d.atLeast, d.overloaded) {
			if !math.IsNaN(bound.Y) {
				overshoot = max(overshoot, arrowLength-vg.Length(1-p.Y.Norm(bound.Y))*height)
			}
		}
	}
	return overshoot
}

// spreadArrows offsets the arrows at the top of a panel horizontally so that they do not overlap.
func spreadArrows(drawings []*drawing) {
	drawings = slices.DeleteFunc(slices.Clone(drawings), func(d *drawing) bool { return len(d.overloaded) == 0 })
	for i, d := range drawings {
		d.arrowOffset = 10 * point * (vg.Length(i) - vg.Length(len(drawings)-1)/2)
	}
}

// marksLegend returns a legend entry for each kind of mark that the drawings use.
func marksLegend(drawings []*drawing) (entries []legendEntry) {
	hasBound := func(d *drawing) bool {
		return len(d.atLeast) > 0 || slices.ContainsFunc(d.xErrors, func(e xError) bool { return math.IsInf(e.high, 1) })
	}
	if slices.ContainsFunc(drawings, hasBound) {
		entries = append(entries, legendEntry{arrow{headers: 1}, "at least"})
	}
	if slices.ContainsFunc(drawings, func(d *drawing) bool { return len(d.overloaded) > 0 }) {
		entries = append(entries, legendEntry{arrow{headers: 2}, "overloaded"})
	}
	if slices.ContainsFunc(drawings, func(d *drawing) bool { return len(d.unstable) > 0 }) {
		entries = append(entries, legendEntry{unstableMark{}, unstableText})
	}
	if slices.ContainsFunc(drawings, func(d *drawing) bool { return len(d.open) > 0 }) {
		entries = append(entries, legendEntry{openMark{}, openText})
	}
	return entries
}
