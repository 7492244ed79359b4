package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Against returns a chart with the values of c on its y axis and the values of other on its x axis, such
// as latency against throughput. It pairs the curves by name, and their points by X or by category. The
// intervals and lower bounds of other become [Curve.XBand], and bars become points that are labelled with
// their rows.
//
// If other has a single curve with a name, every curve of c with that name is paired with it. If other has
// more, they are paired in order, provided that c has the same number.
//
// The result omits whatever belongs only to the old x axis: faults, leader changes, layers, and any label
// that is not at a point. It also omits curves and points without a partner, and a footnote names each
// affected curve of c.
//
// If the two y axes have the same label, the result would plot a metric against itself, so [Figure.Save]
// returns an error.
func (c Chart) Against(other Chart) Chart {
	invalid := cmp.Or(c.invalid, other.invalid, c.checkCategories())
	if c.Y.Label != "" && c.Y.Label == other.Y.Label {
		invalid = fmt.Errorf("the chart plots %q against itself; pass Against a chart of another metric", c.Y.Label)
	}
	c, other = c.withSharedRows(), other.clone()
	if c.hasCategories() {
		for i := range other.Curves {
			c.moveToRows(&other.Curves[i])
		}
	}
	result := Chart{
		Heading: c.Heading, Key: c.Key, CutPeaks: c.CutPeaks, Notes: slices.Concat(c.Notes, other.Notes),
		X: Axis{Label: other.Y.Label, Log: other.Y.Log, Factor: other.Y.Factor}, Y: c.Y, invalid: invalid,
	}
	for i, curve := range c.Curves {
		partner, whyNone := partnerOf(c.Curves, i, other.Curves)
		if whyNone != "" {
			result.Notes = append(result.Notes, fmt.Sprintf("“%s” is omitted, because %s.", curve.Name, whyNone))
			continue
		}
		if c.hasBars() {
			curve.Style, curve.Parts, curve.Labels = Dots, nil, nil
		}
		if c.hasBars() || len(c.X.Names) > 0 {
			curve.labelRows(c.X)
		}
		result.Curves = append(result.Curves, curve.against(partner))
	}
	return result
}

// partnerOf returns the candidate that supplies the x values for curves[i], or the reason why there is none.
func partnerOf(curves []Curve, i int, candidates []Curve) (partner Curve, whyNone string) {
	name := curves[i].Name
	candidates = curvesNamed(candidates, name)
	switch len(candidates) {
	case 0:
		return Curve{}, "the x axis has no curve with that name"
	case 1:
		return candidates[0], ""
	case len(curvesNamed(curves, name)):
		earlier := curvesNamed(curves[:i], name)
		return candidates[len(earlier)], ""
	}
	return Curve{}, "the two axes have different numbers of curves with that name"
}

func curvesNamed(curves []Curve, name string) []Curve {
	return slices.DeleteFunc(slices.Clone(curves), func(c Curve) bool { return c.Name != name })
}

// labelRows labels each point with its name on the given axis.
func (c *Curve) labelRows(axis Axis) {
	for _, p := range c.Points {
		if name := axis.name(p.X); name != "" && !math.IsNaN(p.Y) {
			c.Labels = append(c.Labels, Label{p, name})
		}
	}
}

// against returns a curve in which the partner's Y values replace the X values.
func (c Curve) against(partner Curve) Curve {
	result := Curve{Name: c.Name, Style: c.Style, Series: c.Series, Colour: c.Colour, Notes: slices.Concat(c.Notes, partner.Notes)}
	values := make(map[float64]float64)
	for _, p := range partner.Points {
		values[p.X] = p.Y
	}
	own, theirs := c.details(), partner.details()
	taken, unpaired := make(map[float64]bool), 0
	for _, p := range c.Points {
		x, ok := values[p.X]
		if !ok || !isFinite(x) {
			result.Points = append(result.Points, Point{math.NaN(), math.NaN()})
			unpaired++
			continue
		}
		for taken[x] { // intervals and marks identify their point by X, and a saturated throughput repeats
			x = math.Nextafter(x, math.Inf(1))
		}
		taken[x] = true
		result.Points = append(result.Points, Point{x, p.Y})
		result.addDetails(x, own.at(p.X), theirs.at(p.X))
		for _, l := range c.Labels {
			if l.X == p.X {
				result.Labels = append(result.Labels, Label{Point{x, l.Y}, l.Text})
			}
		}
	}
	if unpaired > 0 {
		result.note("“%s” omits %s without a value on the x axis.", c.Name, counted(unpaired, "point", "points"))
	}
	return result
}

// addDetails adds the intervals and marks of the point at x, given those of its two coordinates.
func (c *Curve) addDetails(x float64, ofY, ofX detail) {
	c.Band = append(c.Band, Range{x, ofY.band.Low, ofY.band.High})
	if ofX.isAtLeast || ofX.isOverloaded {
		c.XBand = append(c.XBand, Range{x, x, math.Inf(1)})
	} else if ofX.band.isValid() {
		c.XBand = append(c.XBand, Range{x, ofX.band.Low, ofX.band.High})
	}
	if ofY.isAtLeast {
		c.AtLeast = append(c.AtLeast, x)
	}
	if ofY.isOverloaded {
		c.Overloaded = append(c.Overloaded, x)
	}
	if ofY.isUnstable || ofX.isUnstable {
		c.Unstable = append(c.Unstable, x)
	}
}
