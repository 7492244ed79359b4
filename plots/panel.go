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

	// x and y describe the plot's axes. Only an axis with rows or categories has Names.
	x, y Axis
	// The panel's data is either in source, for a [Chart], or in points and outline, which are in the
	// units of x and y. A NaN coordinate is visible in any range.
	source  *chartSource
	points  []Point // markers
	outline []Point // corners of the lines and shapes
	// widen, if not nil, returns the upper limit that the x axis needs for its labels at a custom size.
	widen func(length vg.Length) float64

	resizing    resizing
	namesHeight vg.Length // at a custom size, the height that wrapped category names add to the x axis
}

// setX replaces the panel's x axis with one from [Axis.within].
func (p *panel) setX(x Axis) {
	p.x = x
	if p.source != nil {
		p.rebuild(x, p.source.Y)
		return
	}
	own := *p.plot
	x.apply(&own.X, nil, 10)
	p.plot = &own
	p.refitX(minNameSize)
}

// setY is like setX, but for the y axis.
func (p *panel) setY(y Axis) {
	p.y = y
	if p.source != nil {
		p.rebuild(p.source.X, y)
		return
	}
	own := *p.plot
	y.apply(&own.Y, nil, 6)
	fitYTicks(&own.Y, y, p.height-tickHeight)
	p.plot = &own
}

// rebuild draws the panel's chart again with other axes.
func (p *panel) rebuild(x, y Axis) {
	chart := p.source.Chart
	chart.X, chart.Y = x, y
	rebuilt, _ := chart.panel(p.source.looks, p.source.height)
	p.plot, p.fit, p.source = rebuilt.plot, rebuilt.fit, rebuilt.source
	*p = p.resized(p.height)
}

// refitX makes the x axis adapt to its final length, because its size or range is not the default.
func (p *panel) refitX(minSize vg.Length) {
	fit, widen := p.x.fitter(minSize), p.widen
	p.fit = func(x *plot.Axis, length vg.Length) {
		if widen != nil && !isClipping(*x) {
			x.Max = max(x.Max, widen(length))
		}
		fit(x, length)
	}
}

// hidden returns the panel's data outside its axis ranges.
func (p panel) hidden() (h hidden) {
	if p.source != nil {
		return hiddenIn(p.source.drawings)
	}
	isCut := func(at Point) bool { return p.x.cuts(at.X) || p.y.cuts(at.Y) }
	for _, at := range p.points {
		if isCut(at) {
			h.points++
		}
	}
	h.isAnyCut = slices.ContainsFunc(p.outline, isCut)
	return h
}

// cornersOf returns the points of the lines.
func cornersOf(lines ...plotter.XYs) (corners []Point) {
	for _, xy := range slices.Concat(lines...) {
		corners = append(corners, Point(xy))
	}
	return corners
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
		heading := textBlock(p.heading, p.resizing.text(headingText), width-indent)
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
	if p.source != nil && p.height > 0 { // Slides measures the rest of the figure with empty panels
		gap := height - data.Max.Y // above the data area, for the top tick label
		if len(parts) == 0 {
			gap += panelGap
		}
		if needed := arrowOvershoot(p.source.drawings, p.plot, data.Size().Y) - gap; needed > 0 {
			parts = append(parts, space(needed+padding))
		}
	}
	return append(parts, block{
		height: height,
		draw:   func(c draw.Canvas) { p.plot.Draw(draw.Crop(c, p.left, -p.right, 0, 0)) },
	}), unlabelled
}

func fillRectangle(c *draw.Canvas, ink color.Color, left, bottom, right, top vg.Length) {
	c.FillPolygon(ink, []vg.Point{{X: left, Y: bottom}, {X: right, Y: bottom}, {X: right, Y: top}, {X: left, Y: top}})
}
