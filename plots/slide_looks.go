package plots

import (
	"cmp"
	"image/color"
	"maps"
	"slices"
)

// slideLooks gives each name of a curve its own colour and dashes. Only a protocol has a protocol's colour.
func slideLooks(charts []Chart) map[string]look {
	var names, formulas []string
	for _, c := range charts {
		for _, curve := range c.Curves {
			if curve.Style == Dotted {
				formulas = appendNew(formulas, clean(curve.Name))
			} else {
				names = appendNew(names, clean(curve.Name))
			}
		}
	}
	looks := make(map[string]look)
	for i, name := range formulas {
		looks[name] = look{formulaGrey, i}
	}
	firstPattern := 0
	for protocol := range protocolPrefixes {
		if i := slices.IndexFunc(names, func(name string) bool { return protocolOf(name) == protocol }); i >= 0 {
			looks[names[i]] = look{seriesColours[protocol], protocol}
			names = slices.Delete(names, i, i+1)
			firstPattern = len(protocolPrefixes)
		}
	}
	hasParts := slices.ContainsFunc(charts, Chart.isStacked)
	for i, name := range names {
		switch n := len(names); {
		case hasParts: // the colours are those of the parts
			looks[name] = look{black, firstPattern + i}
		case n <= len(valueColours):
			looks[name] = look{valueColours[i], firstPattern + i}
		case n <= len(rampColours) && firstPattern == 0: // so many patterns would be a tangle
			looks[name] = look{rampColours[i*(len(rampColours)-1)/(n-1)], (n - 1 - i) % 2}
		default:
			looks[name] = look{rampColours[i%len(rampColours)], firstPattern + i + i/len(rampColours)}
		}
	}
	return looks
}

func appendNew(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// slideFills chooses the fills of the parts. A part has the colour of its Series in every figure, unless a larger part
// has the same Series. Only its pattern changes, if it would look like another part in grey.
func slideFills(charts []Chart) map[string]fill {
	defaults, sizes := make(map[string]fill), make(map[string]float64)
	for _, c := range charts {
		_, extent := sharedRange(charts, c)
		for _, curve := range c.Curves {
			for _, part := range curve.Parts {
				name := clean(part.Name)
				defaults[name] = fillOf(part.Series)
				for _, p := range part.Points {
					if p.Y > 0 {
						sizes[name] += p.Y / extent
					}
				}
			}
		}
	}
	plainAndLargeFirst := func(a, b string) int {
		return cmp.Or(cmp.Compare(defaults[a].pattern, defaults[b].pattern), cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b))
	}
	fills := make(map[string]fill)
	var taken, wanted []fill
	if grey, ok := defaults[otherParts]; ok { // it must not look like a part that has a name
		fills[otherParts] = fill{grey.colour, dottedFill}
		delete(defaults, otherParts)
	}
	for _, name := range slices.SortedFunc(maps.Keys(defaults), plainAndLargeFirst) {
		own := defaults[name]
		if slices.Contains(wanted, own) {
			own.colour = freeColour(own.colour, slices.Concat(taken, slices.Collect(maps.Values(defaults))))
		}
		wanted = append(wanted, defaults[name])
		fills[name] = own.unlike(taken)
		taken = append(taken, fills[name])
	}
	return fills
}

// freeColour returns a colour that none of some fills has, or else the usual one.
func freeColour(fallback color.NRGBA, used []fill) color.NRGBA {
	for _, colour := range partColours {
		if !slices.ContainsFunc(used, func(f fill) bool { return f.colour == colour }) {
			return colour
		}
	}
	return fallback
}

// unlike returns the fill with a pattern by which it can be told apart from those that are taken.
func (f fill) unlike(taken []fill) fill {
	var candidates []fill
	for step := range fillPatterns {
		candidates = append(candidates, fill{f.colour, (f.pattern + step) % fillPatterns})
	}
	// With many parts, some differ only in colour.
	for _, resembles := range []func(a, b fill) bool{fill.resembles, func(a, b fill) bool { return a == b }} {
		for _, candidate := range candidates {
			if !slices.ContainsFunc(taken, func(other fill) bool { return resembles(candidate, other) }) {
				return candidate
			}
		}
	}
	return f
}

// resembles reports whether two fills look alike in grey.
func (f fill) resembles(other fill) bool {
	minContrast := 24           // of 255
	if f.pattern != plainFill { // the white of a pattern brings two greys closer
		minContrast = 48
	}
	grey := func(f fill) int { return int(color.GrayModel.Convert(f.colour).(color.Gray).Y) }
	contrast := max(grey(f)-grey(other), grey(other)-grey(f))
	return f.pattern == other.pattern && contrast < minContrast
}

// fillLegend returns a legend entry for each part that is wide enough to be seen in some bar.
func (s *slideContent) fillLegend(charts []slideChart) []legendEntry {
	var plain []Chart
	visible := make(map[string]bool)
	for _, c := range charts {
		plain = append(plain, c.Chart)
		for _, g := range c.groups {
			for _, b := range g.bars {
				for _, part := range b.segments {
					visible[part.name] = visible[part.name] || part.value > minVisible*c.high
				}
			}
		}
	}
	var entries []legendEntry
	for _, e := range partLegend(plain) {
		if name := clean(e.text); visible[name] {
			entries = append(entries, legendEntry{s.fills[name], name})
		}
	}
	if i := slices.IndexFunc(entries, func(e legendEntry) bool { return e.text == otherParts }); i >= 0 {
		entries = slices.Concat(entries[:i], entries[i+1:], entries[i:i+1])
	}
	return entries
}
