package plots

import (
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg/draw"
)

// look is what tells a curve apart from the others of its figure.
type look struct {
	colour  color.Color
	pattern int // selects dashes and marker
}

func (l look) line() draw.LineStyle {
	return draw.LineStyle{Color: l.colour, Width: lineWidth, Dashes: curveDashes[l.pattern%len(curveDashes)]}
}

func (l look) marker() draw.GlyphStyle {
	marker := curveMarkers[l.pattern%len(curveMarkers)]
	marker.Color = l.colour
	return marker
}

// protocolPrefixes has the beginnings of the names of each protocol's curves. The protocols have the first
// of seriesColours, in this order.
var protocolPrefixes = [...][]string{{"raft"}, {"paxos", "multi-paxos"}}

// protocolOf returns the index of the protocol that a name begins with, or -1.
func protocolOf(name string) int {
	name = strings.ToLower(strings.TrimSpace(name))
	return slices.IndexFunc(protocolPrefixes[:], func(prefixes []string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// looksOfNames returns the looks of lines that have nothing but a name. Equal names look different too.
func looksOfNames(names []string) []look {
	groups := make([]group, len(names))
	for i, name := range names {
		groups[i] = group{protocol: protocolOf(name), number: i}
	}
	return looksOfGroups(groups)
}

// looksOf returns the look of each curve of a figure, by the rules at [Curve.Series].
func looksOf(curves []Curve) []look {
	groups, indexes := groupCurves(curves)
	ofGroup := looksOfGroups(groups)
	looks := make([]look, len(curves))
	var formulas []string
	for i, curve := range curves {
		if indexes[i] >= 0 {
			looks[i] = ofGroup[indexes[i]]
		} else {
			looks[i].colour = formulaGrey
		}
		if curve.Style != Dotted {
			continue
		}
		// Formulas of one colour differ in their dots.
		looks[i].pattern = 0
		if indexes[i] < 0 && curve.Name != "" {
			if !slices.Contains(formulas, curve.Name) {
				formulas = append(formulas, curve.Name)
			}
			looks[i].pattern = slices.Index(formulas, curve.Name)
		}
	}
	return looks
}

// group is a set of curves that look alike.
type group struct {
	protocol int // see protocolOf
	number   int // the Series, or -1 for the first free one
	named    []Curve
}

// groupCurves returns the groups of a figure, and for each curve the index of its group. A formula without a
// colour has the index -1.
func groupCurves(curves []Curve) (groups []group, indexes []int) {
	numbered := slices.ContainsFunc(curves, func(c Curve) bool { return c.Series != 0 })
	indexes = make([]int, len(curves))
	assign := func(i int, belongs func(group) bool) {
		curve := curves[i]
		indexes[i] = slices.IndexFunc(groups, belongs)
		if indexes[i] >= 0 {
			return
		}
		indexes[i] = len(groups)
		next := group{protocol: protocolOf(curve.Name), number: max(curve.Series, -1)}
		if slices.ContainsFunc(groups, func(g group) bool { return g.number == next.number }) {
			next.number = -1
		}
		groups = append(groups, next)
	}
	// Protocols come first and curves without a name last, so that each finds the group that it joins.
	for _, inPass := range []func(Curve) bool{
		func(c Curve) bool { return protocolOf(c.Name) >= 0 },
		func(c Curve) bool { return protocolOf(c.Name) < 0 && c.Name != "" },
		func(c Curve) bool { return c.Name == "" },
	} {
		for i, curve := range curves {
			switch {
			case !inPass(curve):
			case curve.Style == Dotted && curve.Series == 0 && protocolOf(curve.Name) < 0:
				indexes[i] = -1
			case curve.Name != "":
				assign(i, func(g group) bool { return g.admits(curve, numbered) })
				groups[indexes[i]].named = append(groups[indexes[i]].named, curve)
			case !numbered && i > 0 && indexes[i-1] >= 0:
				indexes[i] = indexes[i-1]
			default:
				assign(i, func(g group) bool { return g.number == curve.Series })
			}
		}
	}
	return groups, indexes
}

// admits reports whether a named curve belongs to the group. Numbered says whether any curve of the figure
// has a Series.
func (g group) admits(curve Curve, numbered bool) bool {
	if slices.ContainsFunc(g.named, func(c Curve) bool { return c.Name == curve.Name && c.Series == curve.Series }) {
		return true
	}
	protocol := protocolOf(curve.Name)
	if !numbered || g.number != curve.Series || protocol >= 0 && protocol != g.protocol {
		return false
	}
	// Zero may only mean that the caller has not chosen a Series.
	chosen := curve.Series != 0 && protocol < 0
	return chosen || !slices.ContainsFunc(g.named, func(c Curve) bool { return c.Style == curve.Style })
}

// looksOfGroups gives each group another look.
func looksOfGroups(groups []group) []look {
	const protocols = len(protocolPrefixes)
	looks := make([]look, len(groups))
	reserved := slices.ContainsFunc(groups, func(g group) bool { return g.protocol >= 0 })
	colours := seriesColours[:]
	if reserved {
		colours = colours[protocols:]
	}
	taken := make(map[int]bool) // patterns
	var curves [protocols]int
	var others []int
	for i, g := range groups {
		switch {
		case g.protocol >= 0:
			looks[i] = look{seriesColours[g.protocol], g.protocol + protocols*curves[g.protocol]}
			curves[g.protocol]++
		case g.number >= 0 && !reserved:
			looks[i] = look{colours[g.number%len(colours)], g.number}
		default:
			others = append(others, i)
			continue
		}
		taken[looks[i].pattern] = true
	}
	pattern := 0
	if reserved {
		pattern = protocols
	}
	for n, i := range others {
		for taken[pattern] {
			pattern++
		}
		taken[pattern] = true
		if !reserved {
			n = pattern
		}
		looks[i] = look{colours[n%len(colours)], pattern}
	}
	return looks
}
