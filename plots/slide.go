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
	slideWidth  = figureWidth - 2*margin // without the margins
	slideLanes  = 3                      // of faults above a panel
	// A slide grows rather than show less than this, for example below a very long caption.
	minPanelHeight = 1.5 * vg.Inch
	minRows        = 3

	minBodyHeight = slideHeight * 2 / 3 // of the charts of [Slide]
	slideGap      = 18 * point          // between its curves and its bars
)

// Slides lays the figure out for 16:9 slides, without making its letters smaller. Stacked panels
// stand side by side, which suits up to three. Matrices that don't fit continue on further slides. Set the title
// and the caption first.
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
		if narrow.X.Label.Text == "" { // stacked panels share the label and the faults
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

// height returns the height of the figure at its usual width.
func (f *Figure) height() vg.Length { return 2*margin + heightOf(f.blocks(slideWidth)) }

func heightOf(stack []block) (height vg.Length) {
	for _, part := range stack {
		height += part.height
	}
	return height
}

// thinTicks keeps only every n-th label of an axis, so that the labels don't touch.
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

// sideBySide returns one block with a row of panels of a width, whose plots are level, and the number of faults
// without a label.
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

// pages spreads the matrices over slides. It splits only a matrix that is longer than a slide, and
// then into equal parts.
func (f *Figure) pages() (pages []*Figure) {
	page := func(tables ...Matrix) *Figure {
		p := *f
		p.tables = tables
		p.Title += " (10 of 10)" // room for the number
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
