package plots

import (
	"io"
	"slices"

	"quorumlab/internal/canvas"

	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"
)

// MissingLetters returns the characters in the figure that the built-in font cannot display, such
// as Chinese characters. PNG and PDF output uses an installed font for them, and shows boxes if
// there is no such font. SVG output contains the original text, for which the viewer chooses a font.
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
		if canvas.IsMissing(face, r) && !slices.Contains(c.missing, r) {
			c.missing = append(c.missing, r)
		}
	}
}
