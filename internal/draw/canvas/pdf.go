package canvas

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"codeberg.org/go-pdf/fpdf"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
)

// pdfCanvas renders a single-page PDF file. Unlike vgpdf.Canvas, it supports any character in the
// font, embeds only the glyphs that it uses, and does not record the current time.
//
// The coordinate system and graphics state of vg.Canvas match those of PDF, so most methods emit a
// single operator from ISO 32000-1, §8.4 and §8.5.
type pdfCanvas struct {
	document      *fpdf.Fpdf
	width, height vg.Length
	fonts         map[string]bool // fonts that have already been embedded
	images        int             // the number of embedded images

	// PDF draws a line of zero width as a hairline, whereas a vg.Canvas must omit it.
	hidesLines bool
	saved      []bool // hidesLines at each Push
}

func newPDF(width, height vg.Length, title string) *pdfCanvas {
	document := fpdf.NewCustom(&fpdf.InitType{UnitStr: "pt", Size: fpdf.SizeType{Wd: width.Points(), Ht: height.Points()}})
	epoch := time.Unix(0, 0).UTC()
	document.SetCreationDate(epoch)
	document.SetModificationDate(epoch)
	document.SetCatalogSort(true)
	document.SetTitle(strings.Map(basicPlane, Clean(title)), true)
	document.AddPage()
	canvas := &pdfCanvas{document: document, width: width, height: height, fonts: make(map[string]bool)}
	vg.Initialize(canvas)
	return canvas
}

// basicPlane replaces characters outside the Basic Multilingual Plane, such as emoji, with '?',
// because fpdf cannot encode them.
func basicPlane(r rune) rune {
	if r > 0xFFFF {
		return '?'
	}
	return r
}

// operate writes a PDF operator, preceded by its operands.
func (c *pdfCanvas) operate(operator string, operands ...vg.Length) {
	line := make([]byte, 0, 80)
	for _, operand := range operands {
		line = strconv.AppendFloat(line, float64(operand), 'f', 3, 64) // fmt is too slow: each marker needs 26 numbers
		line = append(line, ' ')
	}
	line = append(line, operator...)
	c.document.RawWriteStr(string(line))
}

func (c *pdfCanvas) Size() (width, height vg.Length) { return c.width, c.height }

func (c *pdfCanvas) SetLineWidth(width vg.Length) {
	c.hidesLines = width <= 0
	c.operate("w", max(width, 0))
}

func (c *pdfCanvas) SetLineDash(dashes []vg.Length, offset vg.Length) {
	c.document.RawWriteStr(fmt.Sprintf("%.2f %.2f d", dashes, offset))
}

func (c *pdfCanvas) SetColor(ink color.Color) {
	if ink == nil {
		ink = color.Black
	}
	parts := color.NRGBAModel.Convert(ink).(color.NRGBA)
	rgb := []vg.Length{vg.Length(parts.R) / 255, vg.Length(parts.G) / 255, vg.Length(parts.B) / 255}
	c.operate("rg", rgb...)
	c.operate("RG", rgb...)
	c.document.SetAlpha(float64(parts.A)/255, "Normal")
}

func (c *pdfCanvas) Rotate(radians float64) {
	sin, cos := vg.Length(math.Sin(radians)), vg.Length(math.Cos(radians))
	c.operate("cm", cos, sin, -sin, cos, 0, 0)
}

func (c *pdfCanvas) Translate(by vg.Point) { c.operate("cm", 1, 0, 0, 1, by.X, by.Y) }

func (c *pdfCanvas) Scale(x, y float64) { c.operate("cm", vg.Length(x), 0, 0, vg.Length(y), 0, 0) }

func (c *pdfCanvas) Push() {
	c.saved = append(c.saved, c.hidesLines)
	c.operate("q")
}

func (c *pdfCanvas) Pop() {
	last := len(c.saved) - 1
	c.hidesLines, c.saved = c.saved[last], c.saved[:last]
	c.operate("Q")
}

func (c *pdfCanvas) Stroke(path vg.Path) {
	if !c.hidesLines {
		c.paint(path, "S")
	}
}

func (c *pdfCanvas) Fill(path vg.Path) { c.paint(path, "f") }

func (c *pdfCanvas) paint(path vg.Path, operator string) {
	if len(path) == 0 {
		return
	}
	for i, part := range path {
		switch part.Type {
		case vg.MoveComp:
			c.operate("m", part.Pos.X, part.Pos.Y)
		case vg.LineComp:
			c.operate("l", part.Pos.X, part.Pos.Y)
		case vg.ArcComp:
			c.arc(part)
		case vg.CloseComp:
			c.operate("h")
		case vg.CurveComp:
			c.curve(path[i-1].Pos, part)
		}
	}
	c.operate(operator)
}

// curve appends a Bézier curve to the current path, which ends at from. PDF has only cubic curves,
// so we convert a quadratic curve to its cubic equivalent.
func (c *pdfCanvas) curve(from vg.Point, curve vg.PathComp) {
	first, second := curve.Control[0], curve.Control[len(curve.Control)-1]
	if len(curve.Control) == 1 {
		first = from.Add(first.Sub(from).Scale(2.0 / 3))
		second = curve.Pos.Add(second.Sub(curve.Pos).Scale(2.0 / 3))
	}
	c.operate("c", first.X, first.Y, second.X, second.Y, curve.Pos.X, curve.Pos.Y)
}

// arc appends a circular arc to the current path. PDF has no arc operator, so we approximate each
// quarter circle with a cubic Bézier curve.
func (c *pdfCanvas) arc(arc vg.PathComp) {
	pieces := max(int(math.Ceil(math.Abs(arc.Angle)/(math.Pi/2))), 1)
	angle := arc.Angle / float64(pieces)
	handle := 4.0 / 3 * math.Tan(angle/4)
	// along returns a point on the circle's tangent at the given angle. The distance is in radii.
	along := func(at, distance float64) vg.Point {
		sin, cos := math.Sincos(at)
		unit := vg.Point{X: vg.Length(cos - distance*sin), Y: vg.Length(sin + distance*cos)}
		return arc.Pos.Add(unit.Scale(arc.Radius))
	}
	for i := range pieces {
		from := arc.Start + float64(i)*angle
		first, second, end := along(from, handle), along(from+angle, -handle), along(from+angle, 0)
		c.operate("c", first.X, first.Y, second.X, second.Y, end.X, end.Y)
	}
}

func (c *pdfCanvas) FillString(face font.Face, at vg.Point, line string) {
	fillString(c, face, at, line)
}

// fillGlyph implements textCanvas. Most CJK fonts are collections or contain PostScript outlines,
// which fpdf cannot embed, so we draw the glyph as a path. An invisible character of the same width
// (§9.3.4 and §9.3.6) keeps the text searchable.
func (c *pdfCanvas) fillGlyph(face font.Face, at vg.Point, character string, outline vg.Path) {
	c.Fill(outline)
	c.document.RawWriteStr("3 Tr")
	c.operate("Tz", 100*Width(face, character)/face.Width(character))
	c.fillText(face, at, character)
	c.document.RawWriteStr("0 Tr 100 Tz")
}

func (c *pdfCanvas) fillText(face font.Face, at vg.Point, line string) {
	name := face.Name()
	if !c.fonts[name] {
		var file bytes.Buffer
		_, err := face.Face.WriteSourceTo(nil, &file)
		c.document.SetError(err)
		c.document.AddUTF8FontFromBytes(name, "", file.Bytes())
		c.fonts[name] = true
	}
	c.document.SetFont(name, "", face.Font.Size.Points())
	c.document.Text(at.X.Points(), (c.height - at.Y).Points(), strings.Map(basicPlane, line)) // fpdf measures y from the top
}

func (c *pdfCanvas) DrawImage(area vg.Rectangle, img image.Image) {
	pixels := image.NewNRGBA(img.Bounds()) // fpdf cannot read a PNG file with 16 bits per channel
	draw.Draw(pixels, pixels.Rect, img, img.Bounds().Min, draw.Src)
	var file bytes.Buffer
	c.document.SetError(png.Encode(&file, pixels))
	c.images++
	name, options := strconv.Itoa(c.images), fpdf.ImageOptions{ImageType: "PNG", AllowNegativePosition: true}
	c.document.RegisterImageOptionsReader(name, options, &file)
	c.Push()
	c.document.SetAlpha(1, "Normal")
	top, size := c.height-area.Max.Y, area.Size()
	c.document.ImageOptions(name, area.Min.X.Points(), top.Points(), size.X.Points(), size.Y.Points(), false, options, 0, "")
	c.Pop()
}

func (c *pdfCanvas) WriteTo(w io.Writer) (int64, error) {
	var file bytes.Buffer
	err := c.document.Output(&file)
	if err != nil {
		return 0, err
	}
	return file.WriteTo(w)
}
