package plots

import (
	"image/color"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// fill is the colour and pattern of a segment in a stacked bar.
type fill struct {
	colour  color.NRGBA
	pattern fillPattern
}

type fillPattern int

const (
	plainFill fillPattern = iota
	hatchedFill
	dottedFill
	fillPatterns // the number of patterns
)

// fillOf returns the fill for a Series number. Successive numbers cycle through the colours, first
// solid, then hatched, then dotted. Negative numbers are grey.
func fillOf(series int) fill {
	if series < 0 {
		return fill{colour: laneGrey}
	}
	return fill{partColours[series%len(partColours)], fillPattern(series/len(partColours)) % fillPatterns}
}

// textColour returns black or white, whichever is easier to read on the fill.
func (f fill) textColour() color.Color {
	if color.GrayModel.Convert(f.colour).(color.Gray).Y < 120 {
		return white
	}
	return black
}

func (f fill) draw(c *draw.Canvas, left, bottom, right, top vg.Length) {
	fillRectangle(c, f.colour, left, bottom, right, top)
	switch f.pattern {
	case hatchedFill:
		hatch(c, left, bottom, right, top)
	case dottedFill:
		stipple(c, left, bottom, right, top)
	}
}

func stipple(c *draw.Canvas, left, bottom, right, top vg.Length) {
	const distance = 7 * point
	dot := draw.GlyphStyle{Color: white, Radius: 0.9, Shape: draw.CircleGlyph{}}
	shift := distance / 2
	for y := bottom + distance/4; y < top-dot.Radius; y += distance / 2 {
		for x := left + distance/4 + shift; x < right-dot.Radius; x += distance {
			c.DrawGlyph(dot, vg.Point{X: x, Y: y})
		}
		shift = distance/2 - shift
	}
}

func hatch(c *draw.Canvas, left, bottom, right, top vg.Length) {
	const distance = 6 * point
	height := top - bottom
	for x := left - height + distance/2; x < right; x += distance {
		from, to := max(x, left), min(x+height, right)
		c.StrokeLine2(draw.LineStyle{Color: white, Width: 1}, from, bottom+from-x, to, bottom+to-x)
	}
}

// Thumbnail implements plot.Thumbnailer.
func (f fill) Thumbnail(c *draw.Canvas) { f.draw(c, c.Min.X, c.Min.Y, c.Max.X, c.Max.Y) }
