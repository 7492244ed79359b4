package legible

import (
	"bytes"
	"math"
	"strings"
	"testing"
)

// CheckSize is like [Check], but also requires that the figure has the given size in millimetres, that
// no text is smaller than 7 points, and that each of the texts appears in full.
func CheckSize(t testing.TB, name string, svg []byte, width, height float64, texts ...string) {
	t.Helper()
	Check(t, name, svg)
	f, err := read(svg)
	if err != nil {
		return // reported by Check
	}
	const millimetresPerPoint = 25.4 / 72
	gotWidth, gotHeight := f.page.right*millimetresPerPoint, f.page.bottom*millimetresPerPoint
	if math.Abs(gotWidth-width) > 0.05 || math.Abs(gotHeight-height) > 0.05 {
		t.Errorf("%s: the size is %.2f by %.2f mm, want %v by %v", name, gotWidth, gotHeight, width, height)
	}
	if bytes.Contains(svg, []byte("NaN")) {
		t.Errorf("%s: a coordinate is not a number", name)
	}
	var written strings.Builder
	for _, l := range f.labels {
		written.WriteString(withoutSpaces(l.text))
		if l.size < 7 {
			t.Errorf("%s: %q has a size of %v points", name, l.text, l.size)
		}
	}
	for _, text := range texts {
		if !strings.Contains(written.String(), withoutSpaces(text)) {
			t.Errorf("%s: %q is missing", name, text)
		}
	}
}

// withoutSpaces makes a comparison independent of line breaks.
func withoutSpaces(s string) string { return strings.Join(strings.Fields(s), "") }

// Resizable is the part of plots.Figure that [CheckOnSlides] needs. The tests of package plots import
// this package, so it cannot import plots.
type Resizable interface {
	SetSize(width, height float64) error
	SVG() ([]byte, error)
}

// CheckOnSlides resizes a figure for a 16:9 slide and then for a 4:3 slide, and applies [CheckSize] to
// each result.
func CheckOnSlides(t testing.TB, name string, f Resizable, texts ...string) {
	t.Helper()
	const width = 254
	for _, height := range []float64{width * 9.0 / 16, width * 3.0 / 4} {
		if err := f.SetSize(width, height); err != nil {
			t.Fatal(err)
		}
		svg, err := f.SVG()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		CheckSize(t, name, svg, width, height, texts...)
	}
}
