package plots

import (
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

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
	chart := Chart{X: x, Y: y}
	for _, s := range spreads {
		chart.Curves = append(chart.Curves, s.curves()...)
	}
	if style == Bands {
		chart.note("Lines show the median. Shaded bands contain the middle 50%% and 90%% of the values.")
		return Charts(title, chart)
	}
	looks := curveLooks([]Chart{chart})
	chart.Curves = nil
	for i, s := range spreads {
		if slices.ContainsFunc(s.Samples, func(sample SpreadSample) bool { return len(sample.Sorted) > 0 }) {
			chart.Layers = append(chart.Layers, spreadBoxes{s, looks[2*i], i, len(spreads)})
		}
	}
	chart.note("Boxes contain the middle 50%% of the values, with a line at the median. Whiskers extend from the 5th to the 95th percentile.")
	return Charts(title, chart)
}

// curves returns the median with a band for the middle 50%, and a curve with only a band for the middle 90%.
func (s Spread) curves() []Curve {
	median, wide := Curve{Name: s.Name, Series: s.Series}, Curve{Name: s.Name, Series: s.Series}
	for _, sample := range s.Samples {
		if len(sample.Sorted) == 0 {
			continue
		}
		median.Points = append(median.Points, Point{sample.X, valueAt(sample.Sorted, 50)})
		median.Band = append(median.Band, Range{sample.X, valueAt(sample.Sorted, 25), valueAt(sample.Sorted, 75)})
		wide.Band = append(wide.Band, Range{sample.X, valueAt(sample.Sorted, 5), valueAt(sample.Sorted, 95)})
	}
	return []Curve{median, wide}
}

// valueAt returns a percentile of the sorted values, using the nearest-rank method.
func valueAt(sorted []float64, percent int) float64 {
	return sorted[max((len(sorted)*percent+99)/100, 1)-1]
}

// spreadBoxes is a plotter that draws a Spread as box plots, offset so that they sit next to the
// boxes of other spreads.
type spreadBoxes struct {
	Spread
	look         look
	index, total int
}

func (s spreadBoxes) legend() []legendEntry {
	if s.Name == "" {
		return nil
	}
	return []legendEntry{{fill{colour: toNRGBA(faded(s.look.colour, 70))}, s.Name}}
}

func (s spreadBoxes) DataRange() (xmin, xmax, ymin, ymax float64) {
	var ends Curve
	for _, r := range s.curves()[1].Band {
		ends.Points = append(ends.Points, Point{r.X, r.Low}, Point{r.X, r.High})
	}
	return plotter.XYRange(ends)
}

func (s spreadBoxes) Plot(c draw.Canvas, p *plot.Plot) {
	const slotWidth = 14 * point // width of a box, including its margins
	style := s.look.line()
	style.Dashes = nil
	shift := (vg.Length(s.index) - vg.Length(s.total-1)/2) * slotWidth
	for _, sample := range s.Samples {
		if len(sample.Sorted) == 0 || sample.X < p.X.Min || sample.X > p.X.Max {
			continue
		}
		shows := func(from, to int) bool {
			return valueAt(sample.Sorted, to) >= p.Y.Min && valueAt(sample.Sorted, from) <= p.Y.Max
		}
		middle := c.X(p.X.Norm(sample.X)) + shift
		at := func(percent int) vg.Length { return c.Y(clipped(p.Y, valueAt(sample.Sorted, percent))) }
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
