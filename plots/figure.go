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
)

// Figure is a picture. It shares no memory with its data.
type Figure struct {
	// Title is set by the functions that make figures. The caller can replace it.
	Title string
	// Finding stands below the title, and says what the picture shows. It may be empty.
	Finding string
	// Caption is the text below the picture, such as the seed and the command that draws it again.
	// Long lines are wrapped.
	Caption string
	// Description is not drawn. An SVG file has it for readers who want the details.
	Description string

	slide  *slideContent // of [Slide], which needs none of the other parts
	parts  []legendEntry // of the stacks
	stacks []stack
	legend []legendEntry
	panels []panel
	key    []legendEntry // explains the letters on an axis
	tables []Matrix
	notes  []string // below the panels, for example about omitted data
	width  vg.Length
	// numbers is the table behind the figure. If that is long, listed makes it when it is needed.
	numbers [][]string
	listed  func() [][]string

	columns  int       // of panels; zero means one
	maxPitch vg.Length // of stacked bars; zero means defaultMaxPitch
}

// titled returns the title of a picture of runs.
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

// addBackdropLegend adds faults and leader changes to the legend if there are any.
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

// note adds a line below the panels.
func (f *Figure) note(format string, arguments ...any) {
	f.notes = append(f.notes, fmt.Sprintf(format, arguments...))
}

// block is a part of a figure. A figure is a stack of blocks.
type block struct {
	height vg.Length
	draw   func(c draw.Canvas)
}

// textBlock returns a block with wrapped text. Its height is zero if the text is empty.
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

// blocks lays the figure out from top to bottom.
func (f *Figure) blocks(width vg.Length) []block {
	if f.slide != nil {
		return f.slideBlocks()
	}
	stack := []block{textBlock(f.Title, titleText, width), space(2)}
	if f.Finding != "" {
		stack = append(stack, textBlock(f.Finding, findingText, width), space(panelGap))
	}
	stack = append(append(stack, stackBlocks(f.stacks, f.parts, width, f.maxPitch)...), legendBlock(f.legend, width))
	notes := f.notes
	add := func(parts []block, unlabelled int) {
		stack = append(append(stack, space(panelGap)), parts...)
		if unlabelled > 0 {
			notes = append(notes[:len(notes):len(notes)],
				fmt.Sprintf("%s more faults are shaded but have no label.", thousands(unlabelled)))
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
	names := rowNameWidth(f.tables, width)
	for _, table := range f.tables {
		stack = append(append(stack, space(panelGap)), table.blocks(names, width)...)
	}
	stack = append(stack, legendBlock(f.key, width), space(panelGap))
	for _, note := range notes {
		stack = append(stack, textBlock(note, captionText, width))
	}
	return append(stack, textBlock(f.Caption, captionText, width))
}

// render draws the figure on a white canvas with the required height.
func (f *Figure) render(newCanvas func(width, height vg.Length) vg.CanvasWriterTo) vg.CanvasWriterTo {
	whole := cmp.Or(f.width, figureWidth)
	stack := f.blocks(whole - 2*margin)
	height := 2*margin + heightOf(stack)
	canvas := newCanvas(whole, height)
	page := draw.New(canvas)
	page.Max.Y = height - margin
	drawStack(page, stack, margin, whole-margin)
	return canvas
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
