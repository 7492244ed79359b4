package plots

import (
	"cmp"
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// panel is a single plot, together with the heading and fault labels above it.
type panel struct {
	heading string
	plot    *plot.Plot
	curves  []string  // legend names of the panel's curves
	faults  []Band    // faults to label above the panel
	lanes   int       // maximum rows of fault labels; zero means maxLanes
	height  vg.Length // plot height, excluding the x axis label
	left    vg.Length // left margin
	right   vg.Length // right margin
	// fit, if not nil, adapts the x axis to its final length once the layout is known.
	fit func(x *plot.Axis, length vg.Length)
}

// alignColumns aligns the left edges of the panels in each column.
func alignColumns(panels []panel, columns int) {
	for first := range columns {
		var column []panel
		for i := first; i < len(panels); i += columns {
			column = append(column, panels[i])
		}
		align(column)
		for row := range column {
			panels[first+row*columns].left = column[row].left
		}
	}
}

// align sets the panels' left margins so that their data areas, and therefore their time axes, line
// up.
func align(panels []panel) {
	edges := make([]vg.Length, len(panels))
	maxEdge := vg.Length(0)
	for i, p := range panels {
		edges[i] = p.plot.DataCanvas(draw.Canvas{Rectangle: vg.Rectangle{Max: vg.Point{X: figureWidth, Y: p.height}}}).Min.X
		maxEdge = max(maxEdge, edges[i])
	}
	for i := range panels {
		panels[i].left = maxEdge - edges[i]
	}
}

// newPlot returns an empty plot with the package's standard fonts and sizes.
func newPlot(xLabel, yLabel string) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil // the page is already white
	p.X.Label.Text, p.Y.Label.Text = xLabel, yLabel
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		// Set only the font and its handler, because the alignment depends on the axis.
		axis.Label.TextStyle.Font = axisText.Font
		axis.Label.TextStyle.Handler = axisText.Handler
		axis.Tick.Label.Font = tickText.Font
		axis.Tick.Label.Handler = tickText.Handler
		axis.Label.Padding = 3
		axis.Padding = 0
		axis.Tick.Length = 5
	}
	return p
}

// layer adds plotters to a plot, but hides their optional methods so that they cannot change the
// range or size of the axes. This keeps the panels aligned.
func layer(p *plot.Plot, plotters ...plot.Plotter) {
	for _, each := range plotters {
		p.Add(struct{ plot.Plotter }{each})
	}
}

// backdrop adds the background layers to a plot: the grid, the faults and the leader changes.
func backdrop(p *plot.Plot, run Run) {
	layer(p, grid(), shade(slices.Clone(run.Faults)), leaderChanges(slices.Clone(run.LeaderChanges)))
}

func grid() *plotter.Grid {
	return &plotter.Grid{Vertical: gridLine, Horizontal: gridLine}
}

func verticalGrid() *plotter.Grid { return &plotter.Grid{Vertical: gridLine} }

// message is a plotter that draws a notice, such as "no data", in the centre of an empty panel.
type message string

func (m message) Plot(c draw.Canvas, _ *plot.Plot) {
	at := c.Center()
	halfWidth := headingText.Width(string(m)) / 2
	at.X -= halfWidth
	// Draw a white background so that grid lines do not cross the text.
	fillRectangle(&c, white, at.X-padding, at.Y-5, at.X+2*halfWidth+padding, at.Y+14)
	write(c, headingText, at, string(m))
}

// blocks lays out the panel. It also returns the number of faults whose labels did not fit.
func (p panel) blocks(left, width vg.Length) (parts []block, unlabelled int) {
	var indent vg.Length // left indent of the heading
	if p.fit != nil {
		fitted := *p.plot
		fitted.X.Label.Text = "" // a long label would shorten the axis
		data := fitted.DataCanvas(draw.Canvas{Rectangle: vg.Rectangle{Max: vg.Point{X: width - p.left - p.right, Y: p.height}}})
		fitted.X.Label.Text = p.plot.X.Label.Text
		p.fit(&fitted.X, data.Size().X)
		p.plot = &fitted
		indent = p.left + data.Min.X
	}
	if p.heading != "" {
		heading := textBlock(p.heading, headingText, width-indent)
		parts = append(parts, block{heading.height, func(c draw.Canvas) { heading.draw(draw.Crop(c, indent, 0, 0, 0)) }})
	}
	height := p.height
	if label := p.plot.X.Label; label.Text != "" {
		height += label.TextStyle.Height(label.Text) + label.Padding
	}
	// The data area has the same left and right edges on any canvas of this width.
	data := p.plot.DataCanvas(draw.Canvas{Rectangle: vg.Rectangle{
		Min: vg.Point{X: left + p.left},
		Max: vg.Point{X: left + width - p.right, Y: height},
	}})
	bars, lanes, unlabelled := arrange(p.faults, &data, p.plot, cmp.Or(p.lanes, maxLanes))
	if lanes > 0 {
		parts = append(parts, lanesBlock(bars, lanes))
	}
	return append(parts, block{
		height: height,
		draw:   func(c draw.Canvas) { p.plot.Draw(draw.Crop(c, p.left, -p.right, 0, 0)) },
	}), unlabelled
}

func fillRectangle(c *draw.Canvas, ink color.Color, left, bottom, right, top vg.Length) {
	c.FillPolygon(ink, []vg.Point{{X: left, Y: bottom}, {X: right, Y: bottom}, {X: right, Y: top}, {X: left, Y: top}})
}
