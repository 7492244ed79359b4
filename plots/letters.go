package plots

import (
	"io"
	"slices"
	"unicode"

	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"
)

// MissingLetters returns the characters in the figure that its font cannot display, such as Chinese
// characters. They appear as boxes in PNG and PDF output. SVG output is unaffected, because it
// contains the original text and browsers fall back to another font.
func (f *Figure) MissingLetters() string {
	var c glyphCanvas
	f.render(func(_, _ vg.Length) vg.CanvasWriterTo { return &c })
	return string(c.missing)
}

// glyphCanvas is a canvas that produces no output, but records the characters that are missing from
// the font.
type glyphCanvas struct {
	recorder.Canvas
	missing []rune
}

func (c *glyphCanvas) Size() (width, height vg.Length)  { return figureWidth, pageHeight }
func (c *glyphCanvas) WriteTo(io.Writer) (int64, error) { return 0, nil }

func (c *glyphCanvas) FillString(face font.Face, _ vg.Point, text string) {
	for _, r := range text {
		if r <= unicode.MaxASCII || slices.Contains(c.missing, r) {
			continue
		}
		if glyph, err := face.Face.GlyphIndex(nil, r); err != nil || glyph == 0 {
			c.missing = append(c.missing, r)
		}
	}
}
