package plots

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"math"
	"strconv"
	"time"

	"gonum.org/v1/plot/text"
)

// svgWriter writes SVG elements. It escapes every value, and rounds numbers to a tenth of a pixel
// so that the output is reproducible.
type svgWriter struct {
	out  bytes.Buffer
	open []string
}

// attributes is a list of alternating attribute names and values.
type attributes = []any

// element writes a self-closing element.
func (w *svgWriter) element(name string, a ...any) {
	w.tag(name, a)
	w.out.WriteString("/>\n")
}

// begin writes an element's start tag. Each call must be matched by a call to end.
func (w *svgWriter) begin(name string, a ...any) {
	w.tag(name, a)
	w.out.WriteString(">\n")
	w.open = append(w.open, name)
}

func (w *svgWriter) end() {
	last := len(w.open) - 1
	fmt.Fprintf(&w.out, "</%s>\n", w.open[last])
	w.open = w.open[:last]
}

// titled writes an element with a <title> child, which browsers show as a tooltip.
func (w *svgWriter) titled(title, name string, a ...any) {
	if title == "" {
		w.element(name, a...)
		return
	}
	w.tag(name, a)
	w.out.WriteString("><title>")
	w.escape(clean(title))
	fmt.Fprintf(&w.out, "</title></%s>\n", name)
}

// text writes a <text> element whose baseline is anchored at (x, y). The style must match the font
// that the element's CSS class selects.
func (w *svgWriter) text(content string, style text.Style, x, y float64, a ...any) {
	a = append(a, "textLength", textLength(content, style), "lengthAdjust", "spacingAndGlyphs")
	w.tag("text", append(attributes{"x", x, "y", y}, a...))
	w.out.WriteByte('>')
	w.escape(clean(content))
	w.out.WriteString("</text>\n")
}

// textLength returns the value of a textLength attribute, which makes text keep its width if the
// viewer substitutes a font with different metrics.
func textLength(content string, style text.Style) string {
	return tenths(float64(style.Width(clean(content))))
}

func (w *svgWriter) tag(name string, a attributes) {
	w.out.WriteByte('<')
	w.out.WriteString(name)
	for i := 0; i < len(a); i += 2 {
		fmt.Fprintf(&w.out, ` %s="`, a[i])
		switch v := a[i+1].(type) {
		case float64:
			w.out.WriteString(tenths(v))
		case int:
			w.out.WriteString(strconv.Itoa(v))
		default:
			w.escape(fmt.Sprint(v))
		}
		w.out.WriteByte('"')
	}
}

func (w *svgWriter) escape(text string) {
	_ = xml.EscapeText(&w.out, []byte(text)) // writing to a bytes.Buffer cannot fail
}

// tenths formats x with at most one decimal place.
func tenths(x float64) string { return strconv.FormatFloat(math.Round(x*10)/10, 'f', -1, 64) }

// timeScale converts times to x coordinates.
type timeScale struct {
	start, end time.Duration
	left, wide float64 // x coordinate of start, and width of the time range
}

// at returns the x coordinate of time t, clamped to the visible time range.
func (s timeScale) at(t time.Duration) float64 {
	t = min(max(t, s.start), s.end)
	return s.left + s.wide*float64(t-s.start)/float64(max(s.end-s.start, 1))
}

// has reports whether the period from start to end overlaps the visible time range.
func (s timeScale) has(start, end time.Duration) bool { return end >= s.start && start <= s.end }
