package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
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

// checkRenaming reports a new entry of X.Names that rewords another category than the one that it replaces.
// The author has probably reordered the names while retyping them, which would swap the bars' labels.
func (c Chart) checkRenaming() error {
	for row, original := range c.originalNames {
		if c.rowOf(original) != row || isRewording(c.X.Names[row], original) {
			continue
		}
		name := c.X.Names[row]
		if other := slices.IndexFunc(c.originalNames, func(other string) bool { return isRewording(name, other) }); other >= 0 {
			const fix = "rename a category without moving it, or reorder the original names %q"
			return fmt.Errorf("X.Names renames the category %q to %q, which resembles %q; "+fix, original, name, c.originalNames[other], c.originalNames)
		}
	}
	return nil
}

// isRewording reports whether one name contains all the words of the other, ignoring case.
func isRewording(a, b string) bool {
	shorter, longer := strings.Fields(strings.ToLower(a)), strings.Fields(strings.ToLower(b))
	if len(shorter) > len(longer) {
		shorter, longer = longer, shorter
	}
	return !slices.ContainsFunc(shorter, func(word string) bool { return !slices.Contains(longer, word) })
}

// checkCategories reports an edit of X.Names that would otherwise have no effect, or mislabel a bar.
func (c Chart) checkCategories() error {
	for _, curve := range c.Curves {
		for _, category := range curve.usedCategories() {
			if len(c.X.Names) > 0 && c.rowOf(category) < 0 && slices.Contains(c.originalNames, category) {
				const fix = "rename a category without moving it, or remove its points too"
				return fmt.Errorf("curve %q has a point in the category %q, which X.Names no longer contains; %s", curve.Name, category, fix)
			}
		}
	}
	return c.checkRenaming()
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
