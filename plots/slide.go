package plots

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const (
	slideHeight = figureWidth * 9 / 16
	slideWidth  = figureWidth - 2*margin // excluding the margins
	slideLanes  = 3                      // maximum rows of fault labels above a panel
	// The minimum panel height and table row count take precedence over the slide height. For
	// example, a very long caption makes the slide taller instead of squeezing the panels further.
	minPanelHeight = 1.5 * vg.Inch
	minRows        = 3

	minBodyHeight = slideHeight / 2 // minimum height of the chart area in [Slide]
	slideGap      = 18 * point      // gap between line charts and bar charts
)

// Slides lays out the figure for 16:9 slides without reducing its font sizes. Vertically stacked
// panels are placed side by side, which works well for up to three panels. Matrices that do not fit
// continue on additional slides. Set the title and caption before calling Slides.
func (f *Figure) Slides() []*Figure {
	if f.slide != nil {
		return f.slidePages()
	}
	if len(f.tables) > 0 {
		return f.pages()
	}
	slide := *f
	slide.panels = slices.Clone(f.panels)
	if f.columns < 2 {
		slide.columns = max(len(f.panels), 1)
	}
	rows := max((len(f.panels)+slide.columns-1)/slide.columns, 1)
	for i := range slide.panels {
		p := &slide.panels[i]
		narrow := *p.plot
		if narrow.X.Label.Text == "" { // in a vertical stack, only the last panel has an x axis label
			narrow.X.Label.Text = f.panels[len(f.panels)-1].plot.X.Label.Text
		}
		if p.fit == nil {
			thinTicks(&narrow.X, slideWidth/vg.Length(slide.columns)-vg.Inch)
		}
		p.plot = &narrow
		p.left = 0
		p.height = 0
		p.lanes = slideLanes
	}
	height := max((slideHeight-slide.height())/vg.Length(rows), minPanelHeight)
	for i := range slide.panels {
		slide.panels[i].height = height
	}
	// Arrows near the top of a panel need additional space, which depends on the panel's height.
	if excess := slide.height() - slideHeight; excess > point/100 {
		height = max(height-excess/vg.Length(rows), minPanelHeight)
	}
	for i := range slide.panels {
		p := &slide.panels[i]
		p.height = height
		if label := &p.plot.Y.Label; p.fit != nil {
			label.Text = wrapLabel(label.Text, label.TextStyle, height-tickHeight)
		}
	}
	if rows > 1 {
		alignColumns(slide.panels, slide.columns)
	}
	return []*Figure{&slide}
}

// height returns the figure's height when it is drawn at the default width.
func (f *Figure) height() vg.Length { return 2*margin + heightOf(f.blocks(slideWidth)) }

func heightOf(stack []block) (height vg.Length) {
	for _, part := range stack {
		height += part.height
	}
	return height
}

// thinTicks keeps only every nth tick label, choosing n so that the labels do not touch.
func thinTicks(axis *plot.Axis, width vg.Length) {
	ticks := slices.Clone(axis.Tick.Marker.Ticks(axis.Min, axis.Max))
	var labels []*string
	widest := vg.Length(0)
	for i := range ticks {
		if ticks[i].Label != "" {
			labels, widest = append(labels, &ticks[i].Label), max(widest, tickText.Width(ticks[i].Label))
		}
	}
	n := 1 + int(vg.Length(len(labels)-1)*(widest+2*padding)/width)
	for i, label := range labels {
		if i%n != 0 {
			*label = ""
		}
	}
	axis.Tick.Marker = plot.ConstantTicks(ticks)
}

// sideBySide lays out panels in a row with their plots vertically aligned, giving each panel the
// same width. It also returns the number of faults whose labels did not fit.
func sideBySide(panels []panel, each vg.Length) (row block, unlabelled int) {
	stacks := make([][]block, len(panels))
	above := func(stack []block) vg.Length { return heightOf(stack[:len(stack)-1]) }
	var headerHeight, plots vg.Length
	for i, p := range panels {
		if p.fit != nil {
			p.right = padding
		}
		var n int
		stacks[i], n = p.blocks(margin+vg.Length(i)*each, each-panelGap)
		unlabelled += n
		headerHeight = max(headerHeight, above(stacks[i]))
		plots = max(plots, stacks[i][len(stacks[i])-1].height)
	}
	row.height = headerHeight + plots
	row.draw = func(c draw.Canvas) {
		for i, stack := range stacks {
			left := c.Min.X + vg.Length(i)*each
			level := slices.Insert(slices.Clone(stack), len(stack)-1, space(headerHeight-above(stack)))
			drawStack(c, level, left, left+each-panelGap)
		}
	}
	return row, unlabelled
}

// pages distributes the figure's matrices over slides. A matrix is split only if it is too tall for
// one slide, in which case its rows are divided evenly.
func (f *Figure) pages() (pages []*Figure) {
	page := func(tables ...Matrix) *Figure {
		p := *f
		p.tables = tables
		p.Title += " (10 of 10)" // reserve space for the page number
		return &p
	}
	for _, m := range f.tables {
		if last := len(pages) - 1; last >= 0 {
			if both := page(append(slices.Clone(pages[last].tables), m)...); both.height() <= slideHeight {
				pages[last] = both
				continue
			}
		}
		rowsPerSlide := max(int((slideHeight-page(m).height())/cellHeight+vg.Length(len(m.Rows))), minRows)
		parts := max((len(m.Rows)+rowsPerSlide-1)/rowsPerSlide, 1)
		for i := range parts {
			part := m
			part.Rows = m.Rows[i*len(m.Rows)/parts : (i+1)*len(m.Rows)/parts]
			pages = append(pages, page(part))
		}
	}
	for i, p := range pages {
		p.Title = f.Title
		if len(pages) > 1 {
			p.Title += fmt.Sprintf(" (%d of %d)", i+1, len(pages))
		}
	}
	return pages
}
