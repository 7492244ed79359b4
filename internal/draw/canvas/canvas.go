// Package canvas provides the PNG, PDF and SVG canvases on which figures and sequence diagrams are
// drawn. With the same Go release, architecture and installed fonts, equal drawings produce identical
// files.
//
// PDF text is measured with kerning but drawn without it, so a line can be slightly wider than in the
// other formats.
package canvas

import (
	"bytes"
	"image/color"
	"io"
	"math"
	"strings"
	"unicode/utf8"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"

	"quorumlab/internal/text/names"
)

// DotsPerInch is the default resolution of PNG files.
const DotsPerInch = 144

// Format creates a white canvas of the given size for one file format.
type Format = func(width, height vg.Length) vg.CanvasWriterTo

// PNG is the [Format] of PNG files.
func PNG(width, height vg.Length) vg.CanvasWriterTo { return newPNG(width, height) }

// PrintPNG returns the format of PNG files that have the given resolution and record it, so that other
// programs can place the image at its physical size.
func PrintPNG(dotsPerInch int) Format {
	return func(width, height vg.Length) vg.CanvasWriterTo {
		factor := vg.Length(dotsPerInch) / DotsPerInch
		c := newPNG(width*factor, height*factor)
		c.recordedDPI = dotsPerInch
		return Scaled(c, float64(factor))
	}
}

// PDF returns the format of single-page PDF files with the given title in their metadata.
func PDF(title string) Format {
	return func(width, height vg.Length) vg.CanvasWriterTo { return newPDF(width, height, title) }
}

// SVG returns the format of SVG files with the given description, which is not drawn.
func SVG(description string) Format {
	return func(width, height vg.Length) vg.CanvasWriterTo {
		c := &svgCanvas{Canvas: vgsvg.New(width, height), ink: color.Black, description: description}
		page := draw.New(c)
		page.FillPolygon(color.White, []vg.Point{{}, {X: width}, {X: width, Y: height}, {Y: height}})
		return c
	}
}

// Encode returns the contents of a canvas's file.
func Encode(canvas io.WriterTo) ([]byte, error) {
	var buffer bytes.Buffer
	_, err := canvas.WriteTo(&buffer)
	return buffer.Bytes(), err
}

// Clean replaces control characters and invalid UTF-8, which are not allowed in SVG, and trims
// surrounding white space.
func Clean(s string) string {
	s = strings.Map(func(r rune) rune {
		if r == utf8.RuneError || r == '\uFFFE' || r == '\uFFFF' {
			return '?'
		}
		return r
	}, names.OneLine(s))
	return strings.TrimSpace(s)
}

// discsOf returns the centres and radius of the discs in a path created by the dots of package plots or by
// draw.CircleGlyph. For any other path, centres is nil.
func discsOf(path vg.Path) (centres []vg.Point, radius vg.Length) {
	if len(path) == 0 || len(path)%3 != 0 {
		return nil, 0
	}
	radius = path[1].Radius
	for ; len(path) > 0; path = path[3:] {
		if arc := &path[1]; arc.Type != vg.ArcComp || arc.Angle != 2*math.Pi || arc.Radius != radius || path[2].Type != vg.CloseComp {
			return nil, 0
		}
		centres = append(centres, path[1].Pos)
	}
	return centres, radius
}
