package plots

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/draw/canvas"
)

// Figure is a plot or table that can be saved as PNG, SVG or PDF. The functions that create figures
// copy their input, except for [Matrices] and [Spreads], whose input must not be modified while the
// figure is in use. Use [Figure.SetSize] and [Figure.SetRange] to change the size and the axes.
type Figure struct {
	// Title is set by the function that creates the figure, and may be replaced by the caller.
	Title string
	// Finding is an optional subtitle that states the figure's main result.
	Finding string
	// Caption is the text below the figure, such as the seed and the command to reproduce the
	// figure. Long lines are wrapped.
	Caption string
	// Description contains additional details. It is not drawn, but is stored in the <desc> element
	// of SVG output.
	Description string

	slide  *slideContent // content of a figure created by [Slide], used instead of the stacks, panels and tables fields
	parts  []legendEntry // legend for the stacked bars
	stacks []stack
	legend []legendEntry
	panels []panel
	key    []legendEntry // full names of abbreviated axis categories
	tables []Matrix
	notes  []string // footnotes, for example about omitted data
	width  vg.Length
	// numbers is the figure's underlying data, for CSV output. Figures with a lot of data set the
	// listed function instead, which builds the same table on demand.
	numbers [][]string
	listed  func() [][]string

	columns  int       // panels per row; zero means one
	maxPitch vg.Length // maximum spacing of stacked bars; zero means defaultMaxPitch

	size            size
	resizing        resizing // set only on the copies that are laid out at a custom size
	hasRange        bool     // whether SetRange has been called
	hiddenNote      string   // the element of notes that reports data outside the axis ranges
	operationLabels []string // labels that may be truncated at any size
}

// titled returns a figure title that consists of subject followed by the names of the runs.
func titled(subject string, runs ...Run) string {
	var names []string
	for _, run := range runs {
		if run.Name != "" {
			names = append(names, run.Name)
		}
	}
	if len(names) == 0 {
		return subject
	}
	return subject + ": " + strings.Join(names, ", ")
}

// addLegend adds an entry to the legend.
func (f *Figure) addLegend(sample plot.Thumbnailer, format string, arguments ...any) {
	f.legend = append(f.legend, legendEntry{sample, fmt.Sprintf(format, arguments...)})
}

// addBackdropLegend adds legend entries for leader changes and faults, if the runs contain any.
func (f *Figure) addBackdropLegend(runs ...Run) {
	faults, changes := 0, 0
	for _, run := range runs {
		faults += len(run.Faults)
		changes += len(run.LeaderChanges)
	}
	if changes > 0 {
		f.addLegend(leaderChanges(nil), "leader change")
	}
	if faults > 0 {
		f.addLegend(shade(nil), "fault")
	}
}

// note adds a footnote below the panels.
func (f *Figure) note(format string, arguments ...any) {
	f.notes = append(f.notes, fmt.Sprintf(format, arguments...))
}

// block is a horizontal strip of a figure. A figure is laid out as a vertical stack of blocks.
type block struct {
	height vg.Length
	draw   func(c draw.Canvas)
}

// textBlock returns a block that draws s, wrapped to the given width. The block has zero height if
// s is empty.
func textBlock(s string, style text.Style, width vg.Length) block {
	lines := wrapToFit(s, style, width)
	lineHeight := 1.3 * style.Font.Size
	return block{
		height: vg.Length(len(lines)) * lineHeight,
		draw: func(c draw.Canvas) {
			for i, line := range lines {
				baseline := c.Max.Y - vg.Length(i)*lineHeight - style.Font.Size
				write(c, style, vg.Point{X: c.Min.X, Y: baseline}, line)
			}
		},
	}
}

func space(height vg.Length) block { return block{height, func(draw.Canvas) {}} }

// blocks lays out the figure and returns its blocks from top to bottom.
func (f *Figure) blocks(width vg.Length) []block {
	if f.slide != nil {
		return f.slideBlocks()
	}
	r := f.resizing
	stack := []block{textBlock(f.Title, r.text(titleText), width), space(2)}
	if f.Finding != "" {
		stack = append(stack, textBlock(f.Finding, r.text(findingText), width), space(panelGap))
	}
	stack = append(append(stack, f.stackBlocks(width)...), r.legendBlock(legendText, f.legend, width))
	notes := f.notes
	add := func(parts []block, unlabelled int) {
		stack = append(append(stack, space(panelGap)), parts...)
		if unlabelled > 0 {
			notes = append(slices.Clip(notes), counted(unlabelled, "more fault is", "more faults are")+" shaded but not labelled.")
		}
	}
	if f.columns > 1 {
		for panels := range slices.Chunk(f.panels, f.columns) {
			row, unlabelled := sideBySide(panels, width/vg.Length(f.columns))
			add([]block{row}, unlabelled)
		}
	} else {
		for _, panel := range f.panels {
			add(panel.blocks(margin, width))
		}
	}
	tables := r.layOutTables(f.tables, width)
	for _, table := range f.tables {
		stack = append(append(stack, space(panelGap)), tables.blocks(table)...)
	}
	stack = append(stack, r.legendBlock(legendText, f.key, width), space(panelGap+r.spare))
	for _, note := range notes {
		stack = append(stack, textBlock(note, captionText, width))
	}
	return append(stack, textBlock(f.Caption, captionText, width))
}

// layout is a figure's blocks on a page. Its lengths are multiplied by scale in the output.
type layout struct {
	blocks        []block
	width, height vg.Length
	scale         float64
}

// defaultLayout lays out the figure on a page that is tall enough for its content.
func (f *Figure) defaultLayout() layout {
	width := cmp.Or(f.width, figureWidth)
	stack := f.blocks(width - 2*margin)
	return layout{stack, width, 2*margin + heightOf(stack), 1}
}

func (l layout) draw(c vg.CanvasSizer) {
	page := draw.New(c)
	page.Max.Y = l.height - margin
	drawStack(page, l.blocks, margin, l.width-margin)
}

// encode returns the figure as a file in the given format.
func (f *Figure) encode(format canvas.Format) ([]byte, error) {
	l, err := f.layOut()
	if err != nil {
		return nil, err
	}
	c := format(l.width*vg.Length(l.scale), l.height*vg.Length(l.scale))
	if l.scale != 1 {
		c = canvas.Scaled(c, l.scale)
	}
	l.draw(c)
	return canvas.Encode(c)
}

// drawStack draws blocks from the top of a canvas downwards.
func drawStack(c draw.Canvas, stack []block, left, right vg.Length) {
	top := c.Max.Y
	for _, part := range stack {
		part.draw(draw.Canvas{Canvas: c, Rectangle: vg.Rectangle{
			Min: vg.Point{X: left, Y: top - part.height},
			Max: vg.Point{X: right, Y: top},
		}})
		top -= part.height
	}
}
