package plots

import (
	"slices"
	"strings"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const maxNameLines = 4 // of a category name on an x axis

// namesFit reports whether every name can be wrapped to the available width.
func namesFit(names []string, style text.Style, available vg.Length) bool {
	isTooWide := func(name string) bool {
		for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return strings.ContainsRune(" "+wordBreaks, r) }) {
			if style.Width(word+"=") > available && style.Width(name) > available {
				return true
			}
		}
		return len(wrapToFit(name, style, available)) > maxNameLines
	}
	return !slices.ContainsFunc(names, isTooWide)
}

// abbreviateCategories replaces the category names that do not fit below a line chart with letters.
func (s *content) abbreviateCategories() {
	grid, _ := s.divideWidth()
	var abbreviated abbreviations
	s.categories = make(map[*panel][]string)
	for _, c := range grid.charts {
		s.categories[c] = abbreviated.fit(c.X.Names, grid.text, grid.dataWidth())
	}
	s.key = abbreviated.key()
}

// nameWidth returns the width that is available to each of count names on an axis.
func nameWidth(length vg.Length, count int) vg.Length {
	return length/vg.Length(max(count, 1)) - padding
}

// abbreviations lists the category names that a figure replaces with the letters A, B, C and so on.
type abbreviations []string

// fit returns the names if they fit on an axis of the given length, and their letters otherwise.
func (a *abbreviations) fit(names []string, style text.Style, length vg.Length) (labels []string) {
	if namesFit(names, style, nameWidth(length, len(names))) {
		return names
	}
	for _, name := range names {
		if !slices.Contains(*a, name) {
			*a = append(*a, name)
		}
		labels = append(labels, columnLetters(slices.Index(*a, name)))
	}
	return labels
}

// key returns the legend entries that explain the letters.
func (a abbreviations) key() (entries []legendEntry) {
	for i, name := range a {
		entries = append(entries, legendEntry{text: columnLetters(i) + ": " + name})
	}
	return entries
}

// columnLetters returns A for 0, Z for 25, and AA for 26.
func columnLetters(n int) string {
	last := string(rune('A' + n%26))
	if n < 26 {
		return last
	}
	return columnLetters(n/26-1) + last
}

// namesHeight returns the height that wrapped category names add to the x axes in a row.
func (g *lineGrid) namesHeight(row []*panel) vg.Length {
	lines := 1
	for _, c := range row {
		if len(c.X.Names) > 0 {
			lines = max(lines, maxLinesOf(g.content.categories[c], g.text, nameWidth(g.dataWidth(), len(c.X.Names))))
		}
	}
	return vg.Length(lines-1) * lineHeightOf(g.text)
}

// drawCategories draws an x axis with wrapped category names along the bottom of the canvas.
func (g *lineGrid) drawCategories(c draw.Canvas, chart *panel) {
	axis, names := chart.plot.X, g.content.categories[chart]
	c.StrokeLine2(axisLine, c.Min.X, c.Min.Y, c.Max.X, c.Min.Y)
	for _, tick := range ticksOf(axis) {
		x, y := c.X(axis.Norm(tick.Value)), c.Min.Y-2*padding-g.text.Font.Size/2+1
		c.StrokeLine2(axisLine, x, c.Min.Y, x, c.Min.Y-padding)
		for i, line := range wrapToFit(names[int(tick.Value)], g.text, nameWidth(c.Size().X, len(names))) {
			writeAround(c, g.text, x-g.text.Width(line)/2, y-vg.Length(i)*lineHeightOf(g.text), line)
		}
	}
}
