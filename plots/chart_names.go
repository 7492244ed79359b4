package plots

import (
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
)

// Limits for the category names on an x axis. We would rather reduce the font size than break a
// word.
const (
	minNameSize  = 9 * point
	maxNameLines = 4
)

// fitNames returns the style with the largest font in which every name fits the available width. It
// returns false if the names do not fit even at the minimum font size.
func fitNames(names []string, style text.Style, available vg.Length) (text.Style, bool) {
	fits := func(name string) bool {
		for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return strings.ContainsRune(" "+wordBreaks, r) }) {
			if style.Width(word+"=") > available && style.Width(name) > available {
				return false
			}
		}
		return len(wrapToFit(name, style, available)) <= maxNameLines
	}
	for ; style.Font.Size >= minNameSize; style.Font.Size-- {
		if !slices.ContainsFunc(names, func(name string) bool { return !fits(name) }) {
			return style, true
		}
	}
	style.Font.Size = minNameSize
	return style, false
}

// wrapNames wraps the category names on an axis so that adjacent names do not touch.
func wrapNames(axis *plot.Axis, length vg.Length) {
	ticks := slices.Clone(axis.Tick.Marker.Ticks(axis.Min, axis.Max))
	var names []string
	for _, tick := range ticks {
		names = append(names, tick.Label)
	}
	available := length/vg.Length(len(ticks)) - padding
	style, _ := fitNames(names, axis.Tick.Label, available)
	axis.Tick.Label.Font = style.Font
	for i := range ticks {
		ticks[i].Label = strings.Join(wrapToFit(ticks[i].Label, style, available), "\n")
	}
	axis.Tick.Marker = plot.ConstantTicks(ticks)
	if available < style.Width("W") {
		spaceLabels(axis, length, axis.Tick.Label.Width)
	}
}

// abbreviateNames replaces category names that do not fit on their x axis with the letters A, B, C
// and so on, and adds a key for the letters to the figure.
func (f *Figure) abbreviateNames(charts []Chart) []Chart {
	const maxYAxisWidth = 85 * point // upper bound on the width of a y axis and its labels
	length := slideWidth/vg.Length(f.columns) - maxYAxisWidth
	charts = slices.Clone(charts)
	var all []string
	for i, c := range charts {
		if _, fits := fitNames(c.X.Names, tickText, length/vg.Length(max(len(c.X.Names), 1))-padding); fits {
			continue
		}
		charts[i].X.Names = nil
		for _, name := range c.X.Names {
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
			charts[i].X.Names = append(charts[i].X.Names, columnLetters(slices.Index(all, name)))
		}
	}
	for i, name := range all {
		f.key = append(f.key, legendEntry{text: columnLetters(i) + ": " + name})
	}
	return charts
}

// columnLetters returns A for 0, Z for 25, and AA for 26.
func columnLetters(n int) string {
	last := string(rune('A' + n%26))
	if n < 26 {
		return last
	}
	return columnLetters(n/26-1) + last
}
