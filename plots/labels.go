package plots

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// labelledPositions returns the x axis coordinates of the chart's labelled points.
func (c *panel) labelledPositions() (positions []float64) {
	for _, curve := range c.Curves {
		for _, l := range curve.Labels {
			if x, ok := c.x.on(l.X); ok {
				positions = append(positions, x)
			}
		}
	}
	return positions
}

// placedLabel is a label and its position on the canvas.
type placedLabel struct {
	text  string
	curve int
	at    vg.Point // the data point that the label refers to
	box   vg.Rectangle
	isFar bool // whether a line joins the label to its point
}

// labelDotRadius is the radius of the dot at a labelled point, on a curve without markers.
const labelDotRadius = 2.8 * point

// drawLabels draws each label in the colour of its curve. Labels have no background, because a background
// would hide the lines behind it.
func (c *panel) drawLabels(canvas draw.Canvas, p *plot.Plot, style text.Style) error {
	labels, err := c.placeLabels(canvas, p, style)
	for _, l := range labels {
		d := c.drawings[l.curve]
		isLabelled := func(xy plotter.XY) bool { return gap(d.at(canvas, p, xy.X, xy.Y), l.at) < 1 }
		if !d.hasMarkers() && slices.ContainsFunc(d.points, isLabelled) { // any other dot would look like a measurement
			canvas.DrawGlyphNoClip(draw.GlyphStyle{Color: d.look.colour, Radius: labelDotRadius, Shape: draw.CircleGlyph{}}, l.at)
		}
		style.Color = readable(d.look.colour)
		if l.isFar {
			canvas.StrokeLines(draw.LineStyle{Color: style.Color, Width: hairline}, []vg.Point{l.at, clamped(l.at, l.box)})
		}
		writeAround(canvas, style, l.box.Min.X+1, centreOf(l.box).Y, l.text)
	}
	return err
}

// clamped returns the point of the box that is nearest to at.
func clamped(at vg.Point, box vg.Rectangle) vg.Point {
	return vg.Point{X: min(max(at.X, box.Min.X), box.Max.X), Y: min(max(at.Y, box.Min.Y), box.Max.Y)}
}

// readable darkens a colour if it is too light to use for text.
func readable(colour color.Color) color.Color {
	const maxBrightness = 130 // on a scale of 0 to 255
	grey := int(color.GrayModel.Convert(colour).(color.Gray).Y)
	if grey <= maxBrightness {
		return colour
	}
	light := color.NRGBAModel.Convert(colour).(color.NRGBA)
	darken := func(channel uint8) uint8 { return uint8(int(channel) * maxBrightness / grey) }
	return color.NRGBA{R: darken(light.R), G: darken(light.G), B: darken(light.B), A: light.A}
}

// placeLabels chooses the least ambiguous position for each label within the axis ranges. It returns an
// error if there is no space for a label.
func (c *panel) placeLabels(canvas draw.Canvas, p *plot.Plot, style text.Style) (placed []placedLabel, err error) {
	s := labelSpace{bounds: canvas.Rectangle}
	s.bounds.Max.X += 2 * padding
	for i, curve := range c.Curves {
		for _, l := range curve.Labels {
			x, okX := c.x.on(l.X)
			y, okY := c.y.on(c.y.height(l.Y))
			if okX && okY {
				own := placedLabel{text: clean(l.Text), curve: i, at: c.drawings[i].at(canvas, p, x, y)}
				s.labels, s.obstacles = append(s.labels, own), append(s.obstacles, squareAround(own.at, labelDotRadius))
			}
		}
	}
	if len(s.labels) == 0 {
		return nil, nil
	}
	for _, d := range c.drawings {
		s.add(d, canvas, p)
	}
	for _, l := range s.labels {
		offset := 4 * point
		if c.drawings[l.curve].hasMarkers() {
			offset = 8 * point
		}
		if !s.place(l, vg.Point{X: style.Width(l.text) + 2, Y: style.Font.Size}, offset) {
			err = fmt.Errorf("there is no space for the label %q; shorten or remove it, or enlarge the figure", l.text)
		}
	}
	return s.placed, err
}

// labelSpace contains everything in a plot that affects the position of a label.
type labelSpace struct {
	bounds         vg.Rectangle
	labels, placed []placedLabel
	inks           [][]vg.Point // by curve
	markers        []vg.Point
	obstacles      []vg.Rectangle
}

func (s *labelSpace) add(d *drawing, c draw.Canvas, p *plot.Plot) {
	s.inks = append(s.inks, d.ink(c, p))
	s.obstacles = append(s.obstacles, d.obstacles(c, p)...)
	if d.hasMarkers() {
		for _, xy := range d.points {
			s.markers = append(s.markers, d.at(c, p, xy.X, xy.Y))
		}
	}
}

// place finds a position for a label of the given size, and reports whether there is one. A label must not
// overlap another label, a marker, an error bar or an arrow. If it is closer to another point than to its
// own, it moves further away, so that a line can join it to its point.
func (s *labelSpace) place(l placedLabel, size vg.Point, offset vg.Length) bool {
	const step = 10 * point
	if size.X > s.bounds.Size().X {
		return false
	}
	for ; offset < max(s.bounds.Size().X, s.bounds.Size().Y); offset += step {
		boxes := slices.DeleteFunc(boxesAround(l.at, size, offset, s.bounds), func(box vg.Rectangle) bool {
			return s.isOccupied(l, box) || (!l.isFar && s.isAmbiguous(l, box))
		})
		if len(boxes) > 0 {
			l.box = slices.MinFunc(boxes, func(a, b vg.Rectangle) int {
				return cmp.Compare(l.penalty(a, s.inks), l.penalty(b, s.inks))
			})
			s.placed = append(s.placed, l)
			return true
		}
		l.isFar = true
	}
	return false
}

func (s *labelSpace) isOccupied(l placedLabel, box vg.Rectangle) bool {
	letters := l.lettersIn(box)
	covers := func(other placedLabel) bool { return intersect(box, other.box) }
	crosses := func(obstacle vg.Rectangle) bool { return intersect(letters, obstacle) }
	return slices.ContainsFunc(s.placed, covers) || slices.ContainsFunc(s.obstacles, crosses)
}

// isAmbiguous reports whether the box is closer to another labelled point than to the label's own point,
// or to a marker that is visibly separate from that point.
func (s *labelSpace) isAmbiguous(l placedLabel, box vg.Rectangle) bool {
	const overlapping = 5 // in typographic points
	isNearer := func(at vg.Point) bool { return gap(centreOf(box), at) < gap(centreOf(box), l.at) }
	return slices.ContainsFunc(s.labels, func(other placedLabel) bool { return isNearer(other.at) }) ||
		slices.ContainsFunc(s.markers, func(marker vg.Point) bool { return gap(marker, l.at) > overlapping && isNearer(marker) })
}

// lettersIn returns the area that the label's text covers if it is drawn in the box, whose height is
// the font size.
func (l placedLabel) lettersIn(box vg.Rectangle) vg.Rectangle {
	fontSize := box.Size().Y
	baseline := centreOf(box).Y - 0.35*fontSize // as in writeAround
	box.Min.Y, box.Max.Y = baseline, baseline+ascent*fontSize
	if hasOnlyDigits := strings.Trim(l.text, "0123456789.") == ""; !hasOnlyDigits {
		box.Min.Y -= descent * fontSize
	}
	return box
}

// boxesAround returns the candidate positions for a label of the given size around a point, in
// order of preference. The candidates are clamped to bounds.
func boxesAround(at, size vg.Point, offset vg.Length, bounds vg.Rectangle) (boxes []vg.Rectangle) {
	left, centre, right := at.X-offset-size.X, at.X-size.X/2, at.X+offset
	above, level, below := at.Y+offset-2, at.Y-size.Y/2, at.Y-offset+2-size.Y
	aroundPoint := squareAround(at, min(offset/2, 2*padding))
	for _, corner := range []vg.Point{
		{X: centre, Y: above + 2}, {X: left, Y: above}, {X: right, Y: below}, {X: right, Y: above},
		{X: left, Y: level}, {X: right, Y: level}, {X: centre, Y: below - 2}, {X: left, Y: below},
	} {
		corner.X = max(min(corner.X, bounds.Max.X-size.X), bounds.Min.X)
		corner.Y = max(min(corner.Y, bounds.Max.Y-size.Y), bounds.Min.Y)
		box := vg.Rectangle{Min: corner, Max: corner.Add(size)}
		if !intersect(box, aroundPoint) {
			boxes = append(boxes, box)
		}
	}
	return boxes
}

func centreOf(box vg.Rectangle) vg.Point { return box.Min.Add(box.Max).Scale(0.5) }

func gap(a, b vg.Point) float64 { return math.Hypot(float64(a.X-b.X), float64(a.Y-b.Y)) }

func intersect(a, b vg.Rectangle) bool {
	return a.Min.X < b.Max.X && b.Min.X < a.Max.X && a.Min.Y < b.Max.Y && b.Min.Y < a.Max.Y
}

// penalty scores a candidate position for the label; lower is better. The score increases with the
// amount of curve that the box covers. It also increases if another curve is about as close as the
// label's own curve, unless both curves pass through the labelled point.
func (l placedLabel) penalty(box vg.Rectangle, inks [][]vg.Point) (count float64) {
	const clearlyFurther = 6 // in typographic points
	inside := draw.Canvas{Rectangle: box}
	toOwn, toOthers := math.Inf(1), math.Inf(1)
	for curve, ink := range inks {
		isDistinct := !slices.ContainsFunc(ink, func(dot vg.Point) bool { return gap(dot, l.at) < 1.5 })
		for _, dot := range ink {
			if inside.Contains(dot) {
				count += 2
			}
			if curve == l.curve {
				toOwn = min(toOwn, gap(centreOf(box), dot))
			} else if isDistinct {
				toOthers = min(toOthers, gap(centreOf(box), dot))
			}
		}
	}
	if toOthers < toOwn+clearlyFurther {
		count += math.Round(min(toOwn+clearlyFurther-toOthers, 2*clearlyFurther))
	}
	return count
}

// ink samples a curve's lines, markers and error bars at intervals of about one typographic point,
// for use in collision tests.
func (d *drawing) ink(c draw.Canvas, p *plot.Plot) (dots []vg.Point) {
	trace := func(from, to vg.Point) {
		steps := 1 + int(gap(from, to))
		for step := range steps {
			dots = append(dots, from.Add(to.Sub(from).Scale(vg.Length(step)/vg.Length(steps))))
		}
	}
	for _, piece := range d.pieces {
		for i, xy := range piece[1:] {
			trace(d.at(c, p, piece[i].X, piece[i].Y), d.at(c, p, xy.X, xy.Y))
		}
	}
	for _, xy := range d.points {
		if at, r := d.at(c, p, xy.X, xy.Y), d.marker().Radius; d.hasMarkers() {
			trace(at.Add(vg.Point{X: -r, Y: r}), at.Add(vg.Point{X: r, Y: r}))
			trace(at.Add(vg.Point{X: -r, Y: -r}), at.Add(vg.Point{X: r, Y: -r}))
		}
	}
	for _, r := range slices.Concat(d.bands...) {
		if d.bars && isVisible(p.X, r.X, r.X) {
			trace(d.clippedAt(c, p, r.X, r.Low), d.clippedAt(c, p, r.X, r.High))
		}
	}
	for _, bound := range slices.Concat(d.atLeast, d.overloaded) {
		if from := d.at(c, p, bound.X, bound.Y); !math.IsNaN(bound.Y) {
			trace(from, from.Add(vg.Point{Y: arrowLength}))
		}
	}
	return dots
}
