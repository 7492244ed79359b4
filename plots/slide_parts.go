package plots

import (
	"cmp"
	"maps"
	"slices"
)

const (
	otherParts   = "other"
	maxParts     = 6    // in the legend of a slide
	minPartWidth = 0.03 // of the axis; a part that is never wider is a sliver
	minVisible   = 0.004
)

// withFewParts returns copies of some charts, in which the slivers and the parts beyond the largest are one part.
func withFewParts(charts []Chart) (copies []Chart) {
	small := smallParts(charts)
	for _, c := range charts {
		c = c.clone()
		for i := range c.Curves {
			c.Curves[i].joinParts(small)
		}
		copies = append(copies, c)
	}
	return copies
}

// smallParts returns the names of the parts to join. If only one of them can be seen, it keeps its name, unless
// it is a sliver in a long legend.
func smallParts(charts []Chart) []string {
	widths := make(map[string]float64)
	for _, c := range charts {
		_, extent := sharedRange(charts, c)
		for _, curve := range c.Curves {
			for _, part := range curve.Parts {
				for _, p := range part.Points {
					if p.Y > 0 {
						widths[part.Name] = max(widths[part.Name], p.Y/extent)
					}
				}
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(widths), func(a, b string) int { return cmp.Or(cmp.Compare(widths[b], widths[a]), cmp.Compare(a, b)) })
	kept := 0
	for kept < min(len(names), maxParts-1) && widths[names[kept]] >= minPartWidth {
		kept++
	}
	rest := names[kept:]
	isOnlyOne := len(rest) < 2 || widths[rest[1]] < minVisible
	if len(rest) == 0 || isOnlyOne && (kept < maxParts/2 || widths[rest[0]] >= minPartWidth) {
		return nil
	}
	return rest
}

// joinParts replaces the parts with some names by their sum.
func (c *Curve) joinParts(names []string) {
	isSmall := func(part Curve) bool { return slices.Contains(names, part.Name) }
	if !slices.ContainsFunc(c.Parts, isSmall) {
		return
	}
	other := Curve{Name: otherParts, Series: -1}
	for _, p := range c.Points {
		sum := 0.0
		for _, part := range c.Parts {
			if value := part.valueAt(p.X); isSmall(part) && value > 0 {
				sum += value
			}
		}
		other.Points = append(other.Points, Point{p.X, sum})
	}
	c.Parts = append(slices.DeleteFunc(c.Parts, isSmall), other)
}
