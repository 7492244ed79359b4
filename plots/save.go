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

// Save writes the figure to a PNG, SVG or PDF file, choosing the format from the file extension.
// The output is deterministic. The directory must already exist, and an existing file is replaced
// only once the new file is complete.
//
// If the extension is ".csv", Save writes the figure's underlying data instead. This is supported
// for figures created by [Charts], [Slide], [LatencyOverTime], [LatencyDistribution] and
// [ThroughputOverTime].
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
		return fmt.Errorf("plots: cannot save %q: the file extension must be .png, .svg, .pdf or .csv, not %q", path, extension)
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

// SVG renders the figure as SVG. The output is deterministic.
func (f *Figure) SVG() ([]byte, error) { return f.svg() }

// Inset renders the figure as SVG for embedding in a web page. The result is narrower than usual so
// that it is readable on a phone. It omits the title, finding and caption, which the page should
// provide.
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
	// Add Arial and Helvetica as fallback fonts, because they have the same metrics as Liberation
	// Sans and browsers would otherwise use a serif font. The pattern cannot match user-supplied
	// text, in which quotes are escaped.
	return bytes.ReplaceAll(described(compacted(data), f.Description),
		[]byte(`style="font-family:Liberation Sans;`),
		[]byte(`style="font-family:Liberation Sans,Arial,Helvetica,sans-serif;`)), err
}

// described inserts a <desc> element as the first child of the SVG root, unless description is
// empty.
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
