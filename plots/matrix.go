package plots

import (
	"image/color"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Matrix is a table with shaded cells.
type Matrix struct {
	Heading string // optional heading above the matrix
	Columns []string
	Rows    []MatrixRow
}

// MatrixRow is a row of a Matrix.
type MatrixRow struct {
	Name  string
	Cells []Cell // at most one per column
}

// Cell is a cell of a Matrix. Its text should be understandable without the background colour.
type Cell struct {
	Text  string
	Shade Shade
}

// Shade is the background colour of a Cell.
type Shade uint8

// The cell shades. Kinds, Kinds+1 and so on are neutral colours that distinguish categories without
// implying that they are good or bad.
const (
	Empty Shade = iota // no background
	Good
	Middling
	Bad
	Kinds
)

// The background colours are pale so that the text remains readable.
var (
	goodShade     = color.NRGBA{R: 205, G: 235, B: 222, A: 255}
	middlingShade = color.NRGBA{R: 250, G: 236, B: 204, A: 255}
	badShade      = color.NRGBA{R: 243, G: 200, B: 175, A: 255}
	kindShades    = [...]color.NRGBA{
		{R: 225, G: 225, B: 225, A: 255}, {R: 186, G: 220, B: 244, A: 255}, {R: 250, G: 222, B: 160, A: 255},
		{R: 176, G: 226, B: 205, A: 255}, {R: 240, G: 205, B: 225, A: 255},
	}
)

func (s Shade) colour() color.Color {
	switch s {
	case Empty:
		return white
	case Good:
		return goodShade
	case Middling:
		return middlingShade
	case Bad:
		return badShade
	}
	return kindShades[int(s-Kinds)%len(kindShades)]
}

const cellHeight = 19 * point

// Matrices returns a figure that shows the matrices one below the other.
func Matrices(title string, matrices ...Matrix) *Figure {
	figure := &Figure{Title: title}
	figure.tables = matrices
	return figure
}

// rowNameWidth returns the width of the column of row names. All the matrices in a figure use the
// same width so that their columns line up.
func rowNameWidth(matrices []Matrix, width vg.Length) vg.Length {
	widest := vg.Length(0)
	for _, m := range matrices {
		for _, row := range m.Rows {
			widest = max(widest, tickText.Width(clean(row.Name)))
		}
	}
	return min(widest+3*padding, 0.4*width)
}

// blocks lays out the matrix's heading, column headers and rows.
func (m Matrix) blocks(names, width vg.Length) []block {
	cell := min((width-names)/vg.Length(max(len(m.Columns), 1)), 1.6*vg.Inch)
	blocks := []block{}
	if m.Heading != "" {
		blocks = append(blocks, textBlock(m.Heading, headingText, width), space(3))
	}
	blocks = append(blocks, m.headers(names, cell))
	for _, row := range m.Rows {
		blocks = append(blocks, block{cellHeight, func(c draw.Canvas) {
			write(c, tickText, vg.Point{X: c.Min.X, Y: c.Min.Y + 5}, shorten(clean(row.Name), tickText, names-padding))
			for i, content := range row.Cells {
				left := c.Min.X + names + vg.Length(i)*cell
				if content.Shade != Empty {
					fillRectangle(&c, content.Shade.colour(), left+1, c.Min.Y+1, left+cell-1, c.Max.Y-1)
				}
				centred(c, content.Text, left, c.Min.Y, cell)
			}
		}})
	}
	return blocks
}

// headers returns the block that draws the column headers, wrapping them if necessary.
func (m Matrix) headers(names, cell vg.Length) block {
	const lineHeight = 15 * point
	headers, maxLines := make([][]string, len(m.Columns)), 1
	for i, column := range m.Columns {
		headers[i] = wrapHeader(column, cell-2*point)
		maxLines = max(maxLines, len(headers[i]))
	}
	return block{cellHeight + vg.Length(maxLines-1)*lineHeight, func(c draw.Canvas) {
		for i, lines := range headers {
			for j, line := range lines {
				centred(c, line, c.Min.X+names+vg.Length(i)*cell, c.Min.Y+vg.Length(len(lines)-1-j)*lineHeight, cell)
			}
		}
	}}
}

// wrapHeader wraps a column header at spaces and after hyphens.
func wrapHeader(name string, width vg.Length) []string {
	name = clean(name)
	if tickText.Width(name) <= width {
		return []string{name}
	}
	lines := wrapToFit(strings.ReplaceAll(name, "-", "- "), tickText, width)
	for i, line := range lines {
		lines[i] = strings.ReplaceAll(line, "- ", "-")
	}
	return lines
}

// centred draws s centred in a cell, truncating it if it does not fit.
func centred(c draw.Canvas, s string, left, bottom, width vg.Length) {
	s = shorten(clean(s), tickText, width-2*point)
	write(c, tickText, vg.Point{X: left + (width-tickText.Width(s))/2, Y: bottom + 5}, s)
}
