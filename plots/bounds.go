package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// arrow is an upward arrow attached to a data point. One arrowhead indicates a lower bound, and two
// indicate an overloaded system.
type arrow struct{ headers int }

const arrowLength = 19 * point

func (a arrow) draw(c draw.Canvas, l look, from vg.Point, length vg.Length) {
	const arm = 4 * point
	style := draw.LineStyle{Color: l.colour, Width: 1.6}
	c.StrokeLine2(style, from.X, from.Y, from.X, from.Y+length)
	for i := range a.headers {
		tip := from.Y + length - vg.Length(i)*(arm+1)
		c.StrokeLines(style, []vg.Point{{X: from.X - arm, Y: tip - arm}, {X: from.X, Y: tip}, {X: from.X + arm, Y: tip - arm}})
	}
}

// Thumbnail implements plot.Thumbnailer.
func (a arrow) Thumbnail(c *draw.Canvas) {
	a.draw(*c, look{colour: black}, vg.Point{X: c.Center().X, Y: c.Min.Y}, c.Size().Y)
}

// placeBounds returns the plot coordinates of the points whose X values are listed in xs. The Y
// coordinate is NaN for a point whose value is missing or out of range.
func (c Curve) placeBounds(xs []float64, x, y Axis) (placed plotter.XYs) {
	for _, point := range c.Points {
		px, okX := x.on(point.X)
		py, okY := y.on(point.Y)
		if y.cuts(point.Y) && point.Y < y.Min { // an arrow at the top would suggest a high value
			continue
		}
		if !okY {
			py = math.NaN()
		}
		if okX && slices.Contains(xs, point.X) {
			placed = append(placed, plotter.XY{X: px, Y: py})
		}
	}
	return placed
}

// plotBounds draws arrows on the points of a curve that are only lower bounds, or at which the
// system was overloaded. Arrows for points without a value are drawn at the top of the panel, next
// to the arrows of other curves.
func (d *drawing) plotBounds(c draw.Canvas, p *plot.Plot) {
	for i, points := range []plotter.XYs{d.atLeast, d.overloaded} {
		for _, bound := range points {
			from := d.at(c, p, bound.X, bound.Y)
			if math.IsNaN(bound.Y) {
				from = vg.Point{X: from.X + d.arrowOffset, Y: c.Max.Y - arrowLength}
			}
			arrow{headers: i + 1}.draw(c, d.look, from, arrowLength)
		}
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

func (c Curve) isOverloaded() bool { return len(c.Overloaded) > 0 }

// addBoundsLegend adds a legend entry for each kind of arrow that the curves use.
func (f *Figure) addBoundsLegend(curves []Curve) {
	if slices.ContainsFunc(curves, func(c Curve) bool { return len(c.AtLeast) > 0 }) {
		f.addLegend(arrow{headers: 1}, "at least")
	}
	if slices.ContainsFunc(curves, Curve.isOverloaded) {
		f.addLegend(arrow{headers: 2}, "overloaded")
	}
}
