package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// This file matches the Categories of a chart's curves to the Names of its x axis.

func (c Chart) hasCategories() bool {
	return slices.ContainsFunc(c.Curves, func(curve Curve) bool { return len(curve.Categories) > 0 })
}

// rowOf returns the index in X.Names of a category, which the author may have renamed, or -1.
func (c Chart) rowOf(category string) int {
	if row := slices.Index(c.X.Names, category); row >= 0 {
		return row
	}
	row := slices.Index(c.originalNames, category)
	if row < 0 || row >= len(c.X.Names) || slices.Contains(c.originalNames, c.X.Names[row]) {
		return -1
	}
	return row
}

// usedCategories returns the categories in which the curve has a point.
func (c Curve) usedCategories() (used []string) {
	hasPoint := c.positions()
	for x, category := range c.Categories {
		if hasPoint[float64(x)] {
			used = append(used, category)
		}
	}
	return used
}

// checkCategories reports an edit of X.Names that would otherwise have no effect.
func (c Chart) checkCategories() error {
	for _, curve := range c.Curves {
		for _, category := range curve.usedCategories() {
			if len(c.X.Names) > 0 && c.rowOf(category) < 0 && slices.Contains(c.originalNames, category) {
				const fix = "rename a category without moving it, or remove its points too"
				return fmt.Errorf("curve %q has a point in the category %q, which X.Names no longer contains; %s", curve.Name, category, fix)
			}
		}
	}
	return nil
}

// withSharedRows returns a copy of the chart in which the X values of every curve index X.Names.
func (c Chart) withSharedRows() Chart {
	c = c.clone()
	if !c.hasCategories() {
		return c
	}
	if len(c.X.Names) == 0 {
		c.originalNames = nil
	}
	for _, curve := range c.Curves {
		for _, category := range curve.usedCategories() {
			if c.rowOf(category) < 0 {
				c.X.Names = append(c.X.Names, category)
			}
		}
	}
	for i := range c.Curves {
		c.moveToRows(&c.Curves[i])
	}
	return c
}

// moveToRows changes the X values of a curve with Categories to those of the chart's rows. It modifies the
// curve's slices.
func (c Chart) moveToRows(curve *Curve) {
	// Equal lists need no lookup, which could not tell two categories with the same name apart.
	if len(curve.Categories) == 0 || slices.Equal(curve.Categories, c.X.Names) {
		return
	}
	byX := func(a, b Point) int { return cmp.Compare(a.X, b.X) }
	followsAxis := slices.IsSortedFunc(curve.Points, byX) // otherwise, the author has reordered the bars
	own := Axis{Names: curve.Categories}
	curve.convertX(func(x float64) float64 {
		if !own.hasName(x) {
			return x
		}
		if row := c.rowOf(own.Names[int(x)]); row >= 0 {
			return float64(row)
		}
		return math.NaN()
	})
	if followsAxis {
		slices.SortStableFunc(curve.Points, byX)
	}
	curve.Categories = slices.Clone(c.X.Names)
}
