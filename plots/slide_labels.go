package plots

import (
	"cmp"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Label is a short annotation for a point on a [Slide].
type Label struct {
	Point
	Text string
}

// onSlide returns the axis label for a slide, with "log scale" appended if the axis is logarithmic.
func (a Axis) onSlide() string {
	switch label, hasUnit := strings.CutSuffix(a.Label, ")"); {
	case !a.Log:
		return a.Label
	case hasUnit:
		return label + ", log scale)"
	}
	return strings.TrimSpace(a.Label + " (log scale)")
}

// spacedLogTicks returns round ticks for a logarithmic axis, as densely spaced as labels of the
// given size allow.
func spacedLogTicks(axis plot.Axis, length, label vg.Length) (ticks []plot.Tick) {
	digits := []float64{1}
	switch decade := length / vg.Length(axis.Max-axis.Min); {
	case decade*0.3 >= label:
		digits = []float64{1, 2, 5}
	case decade*0.47 >= label:
		digits = []float64{1, 3}
	}
	for exponent := int(math.Floor(axis.Min)); float64(exponent) <= axis.Max; exponent++ {
		for _, digit := range digits {
			value := digit * math.Pow10(exponent)
			if at := math.Log10(value); axis.Min-1e-9 <= at && at <= axis.Max+1e-9 {
				ticks = append(ticks, plot.Tick{Value: at, Label: formatDecimal(value, exponent)})
			}
		}
	}
	return ticks
}

// hasRoundLogTicks reports whether the axis is logarithmic, has no explicit Ticks, and spans at
// least a factor of ten, in which case spacedLogTicks can choose its ticks.
func (a Axis) hasRoundLogTicks(placed plot.Axis) bool {
	return a.Log && len(a.Ticks) == 0 && placed.Max-placed.Min >= 1
}

// labelledPositions returns the x axis coordinates of the chart's labelled points.
func (c slideChart) labelledPositions() (positions []float64) {
	for _, curve := range c.Curves {
		for _, l := range curve.Labels {
			if x, ok := c.X.on(l.X); ok {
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
}

// labelDotRadius is the radius of the dot at a labelled point, on a curve without markers.
const labelDotRadius = 2.8 * point

// drawLabels draws each label next to its point, in the colour of its curve. Labels have no
// background, because a background would hide the lines behind it.
func drawLabels(c draw.Canvas, p *plot.Plot, chart slideChart, drawings []*drawing, style text.Style) {
	for _, l := range placeLabels(c, p, chart, drawings, style) {
		d := drawings[l.curve]
		if !d.hasMarkers() {
			c.DrawGlyph(draw.GlyphStyle{Color: d.look.colour, Radius: labelDotRadius, Shape: draw.CircleGlyph{}}, l.at)
		}
		style.Color = readable(d.look.colour)
		writeAround(c, style, l.box.Min.X+1, centreOf(l.box).Y, l.text)
	}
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

// placeLabels chooses the least ambiguous position for each label. A label must not overlap another
// label, a marker, an error bar or an arrow, or be closer to another labelled point than to its own.
// Labels that have no such position are omitted.
func placeLabels(c draw.Canvas, p *plot.Plot, chart slideChart, drawings []*drawing, style text.Style) (placed []placedLabel) {
	var labels []placedLabel
	for i, curve := range chart.Curves {
		for _, l := range curve.Labels {
			x, okX := chart.X.on(l.X)
			y, okY := chart.Y.on(l.Y)
			if okX && okY {
				labels = append(labels, placedLabel{text: clean(l.Text), curve: i, at: drawings[i].at(c, p, x, y)})
			}
		}
	}
	if len(labels) == 0 {
		return nil
	}
	var inks [][]vg.Point
	var markers []vg.Point
	var obstacles []vg.Rectangle
	for _, l := range labels {
		obstacles = append(obstacles, squareAround(l.at, labelDotRadius))
	}
	for _, d := range drawings {
		inks = append(inks, d.ink(c, p))
		obstacles = append(obstacles, d.obstacles(c, p)...)
		for _, xy := range slices.Concat(d.pieces...) {
			if d.hasMarkers() {
				markers = append(markers, d.at(c, p, xy.X, xy.Y))
			}
		}
	}
	bounds := c.Rectangle
	bounds.Max.X += 2 * padding
	for _, l := range labels {
		offset := 4 * point
		if drawings[l.curve].hasMarkers() {
			offset = 8 * point
		}
		boxes := boxesAround(l.at, vg.Point{X: style.Width(l.text) + 2, Y: style.Font.Size}, offset, bounds)
		boxes = slices.DeleteFunc(boxes, func(box vg.Rectangle) bool {
			covers := func(other placedLabel) bool { return intersect(box, other.box) }
			isNearer := func(other placedLabel) bool { return gap(centreOf(box), other.at) < gap(centreOf(box), l.at) }
			letters := l.lettersIn(box)
			crosses := func(obstacle vg.Rectangle) bool { return intersect(letters, obstacle) }
			return slices.ContainsFunc(placed, covers) || slices.ContainsFunc(labels, isNearer) || slices.ContainsFunc(obstacles, crosses)
		})
		boxes = l.awayFromOtherMarkers(boxes, markers)
		if len(boxes) > 0 {
			l.box = slices.MinFunc(boxes, func(a, b vg.Rectangle) int {
				return cmp.Compare(l.penalty(a, inks), l.penalty(b, inks))
			})
			placed = append(placed, l)
		}
	}
	return placed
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

// awayFromOtherMarkers returns the boxes that are closer to the label's point than to any marker
// that is visibly separate from that point.
func (l placedLabel) awayFromOtherMarkers(boxes []vg.Rectangle, markers []vg.Point) []vg.Rectangle {
	const overlapping = 5 // in typographic points
	return slices.DeleteFunc(boxes, func(box vg.Rectangle) bool {
		return slices.ContainsFunc(markers, func(marker vg.Point) bool {
			return gap(marker, l.at) > overlapping && gap(centreOf(box), marker) < gap(centreOf(box), l.at)
		})
	})
}

// boxesAround returns the candidate positions for a label of the given size around a point, in
// order of preference. The candidates are clamped to bounds.
func boxesAround(at, size vg.Point, offset vg.Length, bounds vg.Rectangle) (boxes []vg.Rectangle) {
	left, centre, right := at.X-offset-size.X, at.X-size.X/2, at.X+offset
	above, level, below := at.Y+offset-2, at.Y-size.Y/2, at.Y-offset+2-size.Y
	aroundPoint := squareAround(at, offset/2)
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
		for i, xy := range piece {
			at := d.at(c, p, xy.X, xy.Y)
			if i > 0 {
				trace(d.at(c, p, piece[i-1].X, piece[i-1].Y), at)
			}
			if r := d.marker().Radius; d.hasMarkers() {
				trace(at.Add(vg.Point{X: -r, Y: r}), at.Add(vg.Point{X: r, Y: r}))
				trace(at.Add(vg.Point{X: -r, Y: -r}), at.Add(vg.Point{X: r, Y: -r}))
			}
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
