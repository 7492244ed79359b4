package plots

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2/maybe"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// Save writes the figure to a PNG, SVG or PDF file, depending on the extension. Equal figures give equal
// bytes. The folder must exist. Save replaces an existing file only when the new one is complete.
//
// A CSV file gets the numbers behind [Charts], [LatencyOverTime], [LatencyDistribution] or [ThroughputOverTime].
func (f *Figure) Save(path string) error {
	var encode func() ([]byte, error)
	switch extension := filepath.Ext(path); strings.ToLower(extension) {
	case ".png":
		encode = f.png
	case ".svg":
		encode = f.svg
	case ".pdf":
		encode = f.pdf
	case ".csv":
		encode = f.csv
	default:
		return fmt.Errorf("plots: cannot save %q: its extension must be .png, .svg, .pdf or .csv, not %q", path, extension)
	}
	data, err := encode()
	if err != nil {
		return fmt.Errorf("plots: drawing %q: %w", path, err)
	}
	if err := maybe.WriteFile(path, data, 0o644); err != nil {
		return fmt.Errorf("plots: saving %q: %w", path, err)
	}
	return nil
}

func (f *Figure) png() ([]byte, error) {
	return encoded(f.render(func(width, height vg.Length) vg.CanvasWriterTo { return newPNG(width, height) }))
}

func (f *Figure) pdf() ([]byte, error) {
	return encoded(f.render(func(width, height vg.Length) vg.CanvasWriterTo { return newPDF(width, height, f.Title) }))
}

// SVG draws the figure as SVG. Equal figures give equal bytes.
func (f *Figure) SVG() ([]byte, error) { return f.svg() }

// Inset draws the figure as SVG for a column of a page. It is narrower, so that it is readable on a
// phone, and has neither title nor caption, because the page has them.
func (f *Figure) Inset() ([]byte, error) {
	if f.slide != nil {
		return f.slide.flowing().Inset()
	}
	inset := *f
	inset.Title = ""
	inset.Finding = ""
	inset.Caption = ""
	inset.width = insetWidth
	if f.columns > 1 {
		inset.columns = 1
		inset.panels = slices.Clone(f.panels)
		align(inset.panels)
	}
	return inset.svg()
}

func (f *Figure) svg() ([]byte, error) {
	data, err := encoded(f.render(func(width, height vg.Length) vg.CanvasWriterTo {
		canvas := &svgCanvas{vgsvg.New(width, height), black}
		page := draw.New(canvas)
		fillRectangle(&page, white, 0, 0, width, height)
		return canvas
	}))
	// Arial and Helvetica have the same widths as Liberation Sans. Without them, a browser would
	// fall back to a serif font. This can't match a text of the caller, where quotes are escaped.
	return bytes.ReplaceAll(described(compacted(data), f.Description),
		[]byte(`style="font-family:Liberation Sans;`),
		[]byte(`style="font-family:Liberation Sans,Arial,Helvetica,sans-serif;`)), err
}

// described adds a description as the first element of an SVG file.
func described(svg []byte, description string) []byte {
	root := bytes.Index(svg, []byte("<svg"))
	if description == "" || root < 0 {
		return svg
	}
	var w svgWriter
	w.out.WriteString("\n<desc>")
	for line := range strings.Lines(description) {
		w.escape(clean(line))
		w.out.WriteByte('\n')
	}
	w.out.WriteString("</desc>")
	inside := root + bytes.IndexByte(svg[root:], '>') + 1
	return slices.Concat(svg[:inside], w.out.Bytes(), svg[inside:])
}

func encoded(canvas io.WriterTo) ([]byte, error) {
	var buffer bytes.Buffer
	_, err := canvas.WriteTo(&buffer)
	return buffer.Bytes(), err
}
