package plots

import (
	"image/color"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// block is a horizontal strip of a figure. A figure is laid out as a vertical stack of blocks.
type block struct {
	height vg.Length
	draw   func(c draw.Canvas)
}

func space(height vg.Length) block { return block{height, func(draw.Canvas) {}} }

func heightOf(stack []block) (height vg.Length) {
	for _, part := range stack {
		height += part.height
	}
	return height
}

// drawStack draws blocks from the top of a canvas downwards.
func drawStack(c draw.Canvas, stack []block, left, right vg.Length) {
	top := c.Max.Y
	for _, part := range stack {
		part.draw(area(c, left, top-part.height, right, top))
		top -= part.height
	}
}

func area(c draw.Canvas, left, bottom, right, top vg.Length) draw.Canvas {
	c.Rectangle = vg.Rectangle{Min: vg.Point{X: left, Y: bottom}, Max: vg.Point{X: right, Y: top}}
	return c
}

// rule returns a horizontal line with the given space above and below it.
func rule(above, below vg.Length) block {
	return block{above + below, func(c draw.Canvas) {
		c.StrokeLine2(ruleLine, c.Min.X, c.Min.Y+below, c.Max.X, c.Min.Y+below)
	}}
}

func lineHeightOf(style text.Style) vg.Length { return 1.2 * style.Font.Size }

func linesBlock(lines []string, style text.Style) block {
	return block{vg.Length(len(lines)) * lineHeightOf(style), func(c draw.Canvas) {
		for i, line := range lines {
			writeAround(c, style, c.Min.X, c.Max.Y-(vg.Length(i)+0.5)*lineHeightOf(style), line)
		}
	}}
}

// spanning lays out a row with one heading per column. Adjacent columns with the same heading are
// merged.
func spanning(texts []string, style text.Style, each vg.Length, centred bool) block {
	type span struct {
		first, count int
		lines        []string
	}
	var spans []span
	var height vg.Length
	for first := 0; first < len(texts); {
		count := 1
		for first+count < len(texts) && texts[first+count] == texts[first] {
			count++
		}
		lines := wrapToFit(texts[first], style, vg.Length(count)*each-2*padding)
		spans = append(spans, span{first, count, lines})
		height = max(height, vg.Length(len(lines))*lineHeightOf(style))
		first += count
	}
	return block{height, func(c draw.Canvas) {
		for _, s := range spans {
			for i, line := range s.lines {
				left := c.Min.X + vg.Length(s.first)*each
				if centred {
					left += (vg.Length(s.count)*each - style.Width(line)) / 2
				}
				writeAround(c, style, left, c.Max.Y-(vg.Length(i)+0.5)*lineHeightOf(style), line)
			}
		}
	}}
}

// headings returns the two heading rows for charts that are side by side. The first row names the
// metrics, and the second contains each chart's Heading, in bold so that the rows do not read as one.
func headings(charts []*panel, style text.Style, each vg.Length, centred bool) []block {
	var measures, own []string
	for _, c := range charts {
		measures = append(measures, c.Y.title())
		own = append(own, c.Heading)
	}
	return []block{spanning(measures, style, each, false), spanning(own, bold(style), each, centred)}
}

func fillRectangle(c *draw.Canvas, ink color.Color, left, bottom, right, top vg.Length) {
	c.FillPolygon(ink, []vg.Point{{X: left, Y: bottom}, {X: right, Y: bottom}, {X: right, Y: top}, {X: left, Y: top}})
}
