package transactions

import (
	"fmt"
	"html"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/wrap"
)

// SVG renders the cycle in anomaly a as an SVG diagram. Each transaction is a box, with an arrow to
// the next transaction that is labelled with the reason for the dependency.
func (r Report) SVG(a Anomaly) string {
	const (
		width, left = 900, 90
		box, gap    = 44, 40
		charWidth   = 6.7 // approximate width of a character, in pixels
	)
	rows := a.Transactions[:min(len(a.Transactions), maxRows)]
	height := 50 + len(rows)*(box+gap)
	var b strings.Builder
	labels := make(names.Labels)
	text := func(x, y int, class, format string, arguments ...any) {
		full := strings.ToValidUTF8(fmt.Sprintf(format, arguments...), "\uFFFD")
		words := labels.Distinct(full, truncate(full, int(float64(width-x-10)/charWidth)))
		// In a wide font, a line that needs most of the space could extend beyond the picture.
		fixed := ""
		if length := charWidth * float64(wrap.Columns(words)); length > 0.7*float64(width-x-10) {
			fixed = fmt.Sprintf(` textLength="%.0f" lengthAdjust="spacingAndGlyphs"`, length)
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" class="%s"%s>%s</text>`+"\n", x, y, class, fixed, html.EscapeString(words))
	}
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">
<style>.title{font-weight:bold;font-size:16px}.why{fill:#b3261e}.step{font-family:monospace;font-size:11px}</style>
<defs><marker id="end" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8" orient="auto"><path d="M0 0L8 4L0 8z" fill="#b3261e"/></marker></defs>
<rect width="100%%" height="100%%" fill="white"/>
`, width, height)
	title := a.Name
	if a.Also != "" {
		title += " (" + a.Also + ")"
	}
	text(10, 24, "title", "%s", title)
	for i, t := range rows {
		y := 40 + i*(box+gap)
		fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" rx="5" fill="#eef3fb" stroke="#44628f"/>`+"\n", left, y, width-left-10, box)
		location, steps, _ := strings.Cut(r.Row(t), ": ")
		text(left+10, y+17, "", "T%d  %s", i+1, location)
		text(left+10, y+35, "step", "%s", steps)
		if i < len(a.Reasons) {
			text(left+40, y+box+24, "why", "%s: %s", a.Edges[i], a.Reasons[i])
		}
		if i+1 < len(rows) {
			fmt.Fprintf(&b, `<path d="M%d %dV%d" stroke="#b3261e" fill="none" marker-end="url(#end)"/>`+"\n", left+25, y+box, y+box+gap)
		}
	}
	last := 40 + (len(rows)-1)*(box+gap) + box
	fmt.Fprintf(&b, `<path d="M%d %dV%dH%dV%dH%d" stroke="#b3261e" fill="none" marker-end="url(#end)"/>`+"\n</svg>\n",
		left+25, last, last+gap-8, left-50, 40+box/2, left)
	return b.String()
}

// truncate shortens text to at most maxColumns columns, and replaces any invalid UTF-8.
func truncate(text string, maxColumns int) string {
	runes := []rune(text)
	if wrap.Columns(text) <= maxColumns {
		return string(runes)
	}
	runes = runes[:min(len(runes), maxColumns)]
	for wrap.Columns(string(runes)+"...") > maxColumns {
		runes = runes[:len(runes)-1]
	}
	return string(runes) + "..."
}
