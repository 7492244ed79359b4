package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// resizing contains the choices of one attempt to lay out a figure at a custom size. Its zero value
// selects the default layout.
type resizing struct {
	height    vg.Length // page height
	isCompact bool      // whether the page is narrower than compactWidth
	stretch   vg.Length // factor for the heights of panels, bars and table rows
	spare     vg.Length // unused height above the footnotes
}

func (r resizing) isActive() bool { return r.height > 0 }

// text returns the style to use in place of a standard style.
func (r resizing) text(style text.Style) text.Style {
	const maxCompactSize = 14.5 * point
	if r.isCompact {
		halfPoints := math.Round(2 * 0.85 * float64(style.Font.Size))
		style.Font.Size = min(max(vg.Length(halfPoints/2), minLayoutFont), maxCompactSize)
	}
	return style
}

// maxLines returns the number of lines after which a text is truncated, given the default limit. With a
// custom size, the user can provide more space instead.
func (r resizing) maxLines(byDefault int) int {
	if r.isActive() {
		return math.MaxInt
	}
	return byDefault
}

// resizedBlocks lays out the figure so that it fills the given page, and reports whether it fits.
func (f *Figure) resizedBlocks(page layout, extraColumns int) (blocks []block, fits bool) {
	resized := *f
	resized.width = page.width
	resized.resizing = resizing{height: page.height, isCompact: page.width < compactWidth}
	// Unless the text is already at its minimum size, smaller text is better than flat charts.
	wantsSpace := page.scale > minScale
	if f.slide != nil {
		return resized.resizedSlide(wantsSpace)
	}
	if !resized.arrangePanels(extraColumns) {
		return nil, false
	}
	available := page.height - 2*margin
	low, high := vg.Length(0), 8*page.height/page.width
	if wantsSpace {
		low = 0.55
	}
	if heightOf(resized.stretched(low, 0)) > available {
		return nil, false
	}
	high = max(high, low)
	for high-low > 0.005 {
		if middle := (low + high) / 2; heightOf(resized.stretched(middle, 0)) <= available {
			low = middle
		} else {
			high = middle
		}
	}
	return resized.stretched(low, available-heightOf(resized.stretched(low, 0))), true
}

// stretched lays out the figure with the heights of its panels, bars and table rows multiplied by the
// given factor, as far as they remain legible.
func (f *Figure) stretched(factor, spare vg.Length) []block {
	own := *f
	own.resizing.stretch, own.resizing.spare = factor, spare
	own.panels = slices.Clone(f.panels)
	for row := range slices.Chunk(own.panels, f.columns) {
		var height vg.Length
		for _, p := range row {
			height = max(height, factor*p.height, p.minHeight())
		}
		for i, p := range row {
			row[i] = p.resized(height)
		}
	}
	alignColumns(own.panels, f.columns)
	return own.blocks(f.width - 2*margin)
}

// arrangePanels chooses the number of columns, and adapts the panels to the column width. It returns
// false if there is no space for extraColumns more columns than usual.
func (f *Figure) arrangePanels(extraColumns int) bool {
	const minColumnWidth = 170 * point
	width := f.width - 2*margin
	maxColumns := max(int(width/minColumnWidth), 1)
	f.columns = min(max(f.columns, 1), maxColumns) + extraColumns
	if f.columns > maxColumns {
		return false
	}
	f.panels = slices.Clone(f.panels)
	var abbreviated abbreviations
	for i := range f.panels {
		p := &f.panels[i]
		own := *p.plot
		p.plot = &own
		p.resizing = f.resizing
		for _, axis := range []*plot.Axis{&own.X, &own.Y} {
			axis.Label.TextStyle = f.resizing.text(axis.Label.TextStyle)
			axis.Tick.Label = f.resizing.text(axis.Tick.Label)
			axis.Label.TextStyle.Handler = spacedLines{axisText.Handler}
			axis.Tick.Label.Handler = spacedLines{tickText.Handler}
		}
		own.X.Tick.Length += 3 * point // keeps the first x label clear of the first y label
		if endsColumn := i+f.columns >= len(f.panels); endsColumn {
			own.X.Label.Text = clean(p.x.Label)
		}
		if f.resizing.isCompact {
			p.right = 0
		}
		p.refitX(minLayoutFont)
		if len(p.x.Names) > 0 {
			p.setCategories(&abbreviated, width/vg.Length(f.columns)-maxYAxisWidth)
		}
	}
	f.key = abbreviated.key()
	return true
}

// setCategories labels the x axis, which has about the given length, with the category names or their
// abbreviations.
func (p *panel) setCategories(abbreviated *abbreviations, length vg.Length) {
	x := Axis{Names: abbreviated.fit(p.x.Names, p.plot.X.Tick.Label, minLayoutFont, length)}
	x.apply(&p.plot.X, nil, 0)
	available := nameWidth(length, len(x.Names))
	style, _ := fitNames(x.Names, p.plot.X.Tick.Label, minLayoutFont, available)
	p.namesHeight = vg.Length(maxLinesOf(x.Names, style, available)-1) * style.FontExtents().Height
}

// minHeight returns the height below which the panel's data or y axis label would be hard to read.
func (p panel) minHeight() vg.Length {
	const minRowHeight, maxLabelLines = 21 * point, 3
	height := max(0.42*p.height, min(0.9*p.height, 75*point))
	if rows := len(p.y.Names); rows > 0 {
		height = min(p.height, vg.Length(max(rows, 2))*minRowHeight+tickHeight+2*padding)
	}
	style, label := p.plot.Y.Label.TextStyle, clean(p.plot.Y.Label.Text)
	length := style.Width(label) / maxLabelLines
	for _, word := range words(label) {
		length = max(length, style.Width(word))
	}
	return max(height, length+tickHeight+1) + p.namesHeight
}

// resized returns a copy of the panel whose y axis labels suit the given height.
func (p panel) resized(height vg.Length) panel {
	own := *p.plot
	length := height - tickHeight - p.namesHeight
	own.Y.Label.Text = wrapLabel(own.Y.Label.Text, own.Y.Label.TextStyle, length)
	if len(p.y.Names) == 0 {
		fitYTicks(&own.Y, p.y, length-padding)
	} else {
		own.Y.Scale = stretchedRows{}
	}
	p.plot, p.height = &own, height
	return p
}

// stretchedRows is the scale of a y axis whose rows may be much taller than usual. Like
// [clippingScale], it informs the plotters.
type stretchedRows struct{ plot.LinearScale }

// barGrowth returns the factor by which to thicken the bars in a plot's rows.
func barGrowth(c draw.Canvas, p *plot.Plot) vg.Length {
	if p.Y.Scale != (stretchedRows{}) {
		return 1
	}
	pitch := c.Size().Y / vg.Length(p.Y.Max-p.Y.Min)
	return min(max(pitch/(1.5*rowHeight), 1), 2.5)
}

// fitYTicks chooses ticks whose labels do not touch on a numeric y axis of the given length.
func fitYTicks(axis *plot.Axis, description Axis, length vg.Length) {
	label := axis.Tick.Label.Font.Size
	switch {
	case description.hasRoundLogTicks(*axis):
		axis.Tick.Marker = plot.ConstantTicks(spacedLogTicks(*axis, length, label+2*padding))
	case description.hasRoundLinearTicks():
		axis.Tick.Marker = plot.ConstantTicks(spacedLinearTicks(*axis, length, label+padding))
	}
	spaceLabels(axis, length, func(string) vg.Length { return 0.85 * label })
}

// spacedLinearTicks returns round ticks for a linear y axis. It uses as many intervals as labels of the
// given size allow, up to six, but tries to keep at least two ticks.
func spacedLinearTicks(axis plot.Axis, length, label vg.Length) (ticks []plot.Tick) {
	for count := min(max(int(length/label), 2), 6); count <= 6 && len(ticks) < 2; count++ {
		ticks = linearTicks(axis.Min, axis.Max, count)
	}
	return ticks
}

// resizedSlide lays out all of a slide's charts on one page, and reports whether they fit. If
// wantsSpace is set, the charts must also have half of the page's height.
func (f *Figure) resizedSlide(wantsSpace bool) (blocks []block, fits bool) {
	content := *f.slide
	content.width, content.resizing = f.width-2*margin, f.resizing
	content.abbreviateNames()
	f.slide = &content
	above, below, height := f.frame()
	if height <= 0 {
		return nil, false
	}
	if wantsSpace && height < f.resizing.height/2 {
		return nil, false
	}
	body := content.layOut(content.charts, height)
	return slices.Concat(above, []block{{height, body.draw}}, below), body.fits
}

// abbreviateNames replaces the category names that do not fit below a line chart with letters.
func (s *slideContent) abbreviateNames() {
	grid, _ := s.divideWidth(s.charts)
	s.charts = slices.Clone(s.charts)
	var abbreviated abbreviations
	for i, c := range s.charts {
		if !c.hasBars {
			s.charts[i].X.Names = abbreviated.fit(c.X.Names, grid.text, grid.text.Font.Size, grid.dataWidth())
		}
	}
	s.key = abbreviated.key()
}
