package plots

import (
	"bytes"
	"fmt"
	"image/color"
	"strings"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// svgCanvas writes only the centres of opaque discs, as a line that moves without drawing. Compacted makes
// them visible again.
type svgCanvas struct {
	*vgsvg.Canvas
	ink color.Color
}

// SetColor implements vg.Canvas.
func (c *svgCanvas) SetColor(ink color.Color) {
	c.ink = ink
	c.Canvas.SetColor(ink)
}

// Stroke implements vg.Canvas. It leaves out a line with only one point, which would become a disc.
func (c *svgCanvas) Stroke(path vg.Path) {
	if len(path) > 1 {
		c.Canvas.Stroke(path)
	}
}

// Fill implements vg.Canvas.
func (c *svgCanvas) Fill(path vg.Path) {
	centres, radius := discsOf(path)
	if centres == nil || color.AlphaModel.Convert(c.ink) != (color.Alpha{A: 0xff}) {
		c.Canvas.Fill(path)
		return
	}
	moves := make(vg.Path, 0, len(centres))
	for _, centre := range centres {
		moves.Move(centre)
	}
	c.Push()
	defer c.Pop()
	c.SetLineWidth(2 * radius)
	c.SetLineDash(nil, 0)
	c.Canvas.Stroke(moves)
}

// compacted makes the file of an svgCanvas smaller without changing the picture, because pages contain
// many of them. Successive lines of one style become one path.
func compacted(svg []byte) []byte {
	var out, path bytes.Buffer
	style := ""
	flush := func() {
		if style != "" {
			fmt.Fprintf(&out, "<path d=\"%s\" style=\"%s\" />\n", path.Bytes(), style)
		}
		path.Reset()
		style = ""
	}
	for line := range bytes.Lines(svg) {
		d, s, ok := pathElement(line)
		if !ok {
			flush()
			out.Write(line)
			continue
		}
		d, s = dot(d, s)
		if s != style || !mergeable(s) {
			flush()
		}
		style = s
		path.WriteString(steps(d))
	}
	flush()
	return bytes.ReplaceAll(out.Bytes(), []byte("font-variant:normal;font-weight:normal;font-style:normal;"), nil)
}

// pathElement returns the attributes of a path, if the line has one.
func pathElement(line []byte) (d, style string, ok bool) {
	inside, ok := strings.CutPrefix(string(line), `<path d="`)
	if !ok {
		return "", "", false
	}
	inside, ok = strings.CutSuffix(inside, "\" />\n")
	if !ok {
		return "", "", false
	}
	d, style, ok = strings.Cut(inside, `" style="`)
	return d, style, ok && !strings.Contains(style, `"`)
}

// dot turns the centres of discs into lines without length, whose round ends are the discs. It leaves other
// paths unchanged.
func dot(d, style string) (string, string) {
	if d == "" || strings.ContainsAny(d, "LAQCZ") {
		return d, style
	}
	return "M" + strings.ReplaceAll(d[1:], "M", "h0M") + "h0", style + ";stroke-linecap:round"
}

// mergeable reports whether successive paths of a style can become one path. This works for opaque
// lines.
func mergeable(style string) bool {
	return strings.HasPrefix(style, "fill:none;") && !strings.Contains(style, "opacity")
}

// steps shortens horizontal and vertical lines.
func steps(d string) string {
	if strings.Trim(d, "ML0123456789.,-") != "" {
		return d // it has curves, or is closed
	}
	var b strings.Builder
	var x, y string
	for len(d) > 0 {
		end := strings.IndexAny(d[1:], "ML") + 1
		if end == 0 {
			end = len(d)
		}
		c := d[:end]
		d = d[end:]
		newX, newY, _ := strings.Cut(c[1:], ",")
		switch {
		case c[0] == 'M':
			b.WriteString(c)
		case newX == x && newY == y:
		case newX == x:
			b.WriteString("V" + newY)
		case newY == y:
			b.WriteString("H" + newX)
		default:
			b.WriteString(c)
		}
		x, y = newX, newY
	}
	return b.String()
}
