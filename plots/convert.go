package plots

import "cmp"

// factor returns the number by which the axis multiplies the values that it shows.
func (a Axis) factor() float64 { return cmp.Or(a.Factor, 1) }

func (a Axis) shown(value float64) float64 { return value * a.factor() }

// asShown returns a copy of the chart whose curves share their rows, and whose numbers are in the units of
// the tick labels. Its layers, faults and leader changes keep their units, so its axes keep their Factor.
func (c Chart) asShown() Chart {
	c = c.withSharedRows()
	for _, a := range []*Axis{&c.X, &c.Y} {
		a.Min, a.Max = a.shown(a.Min), a.shown(a.Max)
		convertAll(a.shown, a.Cover, a.Ticks)
	}
	for i := range c.Curves {
		c.Curves[i].convertX(c.X.shown)
		c.Curves[i].convertY(c.Y.shown)
	}
	return c
}

func asShown(charts []Chart) (shown []Chart) {
	for _, c := range charts {
		shown = append(shown, c.asShown())
	}
	return shown
}

func convertAll(convert func(float64) float64, lists ...[]float64) {
	for _, values := range lists {
		for i, v := range values {
			values[i] = convert(v)
		}
	}
}

// convertX applies a function to every X value of the curve. It modifies the curve's slices.
func (c *Curve) convertX(convert func(float64) float64) {
	for i, p := range c.Points {
		c.Points[i].X = convert(p.X)
	}
	for i, l := range c.Labels {
		c.Labels[i].X = convert(l.X)
	}
	for i, r := range c.Band {
		c.Band[i].X = convert(r.X)
	}
	for i, r := range c.XBand {
		c.XBand[i] = Range{convert(r.X), convert(r.Low), convert(r.High)}
	}
	convertAll(convert, c.AtLeast, c.Overloaded, c.Unstable)
	for i := range c.Parts {
		c.Parts[i].convertX(convert)
	}
}

// convertY is like convertX, but for the Y values.
func (c *Curve) convertY(convert func(float64) float64) {
	for i, p := range c.Points {
		c.Points[i].Y = convert(p.Y)
	}
	for i, l := range c.Labels {
		c.Labels[i].Y = convert(l.Y)
	}
	for i, r := range c.Band {
		c.Band[i] = Range{r.X, convert(r.Low), convert(r.High)}
	}
	for i := range c.Parts {
		c.Parts[i].convertY(convert)
	}
}
