package plots

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

const (
	otherParts   = "other"
	maxParts     = 6    // maximum components in a figure's legend
	minPartWidth = 0.03 // fraction of the axis below which a bar component may be merged into "other"
	minVisible   = 0.004
)

// componentsOf yields the Parts of all the charts' curves.
func componentsOf(charts []Chart) iter.Seq[*Curve] {
	return func(yield func(*Curve) bool) {
		for _, c := range charts {
			for _, curve := range c.Curves {
				for i := range curve.Parts {
					if !yield(&curve.Parts[i]) {
						return
					}
				}
			}
		}
	}
}

func stackedAmong(charts []Chart) []Chart {
	return slices.DeleteFunc(slices.Clone(charts), func(c Chart) bool { return !c.isStacked() })
}

// withFewParts returns copies of the charts in which the smallest components are merged into a
// single component called "other".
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

// smallParts returns the names of the stacked bar components that should be merged into a single
// segment called "other". If at most one of them is wide enough to see, merging gains little, so
// smallParts returns nil unless that component is very thin and the legend is already long.
func smallParts(charts []Chart) []string {
	widths := make(map[string]float64)
	for _, c := range stackedAmong(charts) {
		_, extent := sharedRange(charts, c)
		for part := range componentsOf([]Chart{c}) {
			for _, p := range part.Points {
				if p.Y > 0 {
					widths[part.Name] = max(widths[part.Name], p.Y/extent)
				}
			}
		}
	}
	for part := range componentsOf(charts) {
		if part.Colour != nil { // the colour must appear
			delete(widths, part.Name)
		}
	}
	names := slices.SortedFunc(maps.Keys(widths), func(a, b string) int {
		return cmp.Or(cmp.Compare(widths[b], widths[a]), cmp.Compare(a, b))
	})
	kept := 0
	for kept < min(len(names), maxParts-1) && widths[names[kept]] >= minPartWidth {
		kept++
	}
	rest := names[kept:]
	if len(rest) == 0 {
		return nil
	}
	isOnlyOne := len(rest) < 2 || widths[rest[1]] < minVisible
	deservesEntry := kept < maxParts/2 || widths[rest[0]] >= minPartWidth
	if isOnlyOne && deservesEntry {
		return nil
	}
	return rest
}

// joinParts replaces the named components with a single component that is their sum.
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

// fillsOf chooses a fill for each component of the stacked bars. Unless a component has a Colour, its Series
// determines its colour in every figure, provided that no larger component has the same colour. Fills are
// solid, unless there are more components than colours.
func fillsOf(charts []Chart) map[string]fill {
	fills, defaults, sizes := make(map[string]fill), make(map[string]fill), make(map[string]float64)
	for _, c := range stackedAmong(charts) {
		_, extent := sharedRange(charts, c)
		for part := range componentsOf([]Chart{c}) {
			name := clean(part.Name)
			defaults[name] = fill{colour: fillOf(part.Series).colour}
			if part.Colour != nil {
				fills[name] = fill{colour: toNRGBA(part.Colour)}
			}
			for _, p := range part.Points {
				if p.Y > 0 {
					sizes[name] += p.Y / extent
				}
			}
		}
	}
	largeFirst := func(a, b string) int { return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(defaults), largeFirst) {
		if _, isChosen := fills[name]; isChosen {
			continue
		}
		own, taken := defaults[name], slices.Collect(maps.Values(fills))
		if name == otherParts { // "other" must not look like a named component, even a grey one
			own.pattern = dottedFill
		}
		if slices.Contains(taken, own) {
			own = freeFill(slices.Concat(taken, slices.Collect(maps.Values(defaults))))
		}
		fills[name] = own
	}
	return fills
}

// freeFill returns the first fill that is not in used, or grey if there is none.
func freeFill(used []fill) fill {
	for series := range len(partColours) * int(fillPatterns) {
		if !slices.Contains(used, fillOf(series)) {
			return fillOf(series)
		}
	}
	return fillOf(-1)
}

// fillLegend returns a legend entry for each component that is wide enough to be visible in at least one
// bar, in stacking order.
func (s *content) fillLegend() (entries []legendEntry) {
	visible := make(map[string]bool)
	for _, c := range s.panels {
		for _, g := range c.groups {
			for _, b := range g.bars {
				for _, part := range b.segments {
					visible[part.name] = visible[part.name] || part.value > minVisible*c.y.high
				}
			}
		}
	}
	order := s.componentOrder()
	if i := slices.Index(order, otherParts); i >= 0 {
		order = append(slices.Delete(order, i, i+1), otherParts)
	}
	for _, name := range order {
		if visible[name] {
			entries = append(entries, legendEntry{s.fills[name], name})
		}
	}
	return entries
}

// componentOrder merges the orders in which the curves stack their components.
func (s *content) componentOrder() (order []string) {
	for _, c := range s.panels {
		for _, curve := range c.Curves {
			next := len(order) // insertion point that preserves this curve's order
			for _, part := range slices.Backward(curve.Parts) {
				if i := slices.Index(order, clean(part.Name)); i >= 0 {
					next = i
				} else {
					order = slices.Insert(order, next, clean(part.Name))
				}
			}
		}
	}
	return order
}
