package figure

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/study"
	"quorumlab/plots"
)

// partsOf returns one curve for each latency component that occurs in c, in display order.
func partsOf(c study.Curve) (parts []plots.Curve) {
	for _, p := range c.Points {
		for _, part := range p.Parts {
			parts = withPoint(parts, part.Name, plots.Point{X: p.X, Y: float64(part.Value)})
		}
	}
	slices.SortStableFunc(parts, func(a, b plots.Curve) int { return critical.Part(a.Name).Rank() - critical.Part(b.Name).Rank() })
	for i := range parts {
		part := critical.Part(parts[i].Name)
		parts[i].Name, parts[i].Series = study.PartLabel(parts[i].Name), part.Series()
	}
	return parts
}

// withPoint appends p to the named curve, creating the curve if necessary.
func withPoint(curves []plots.Curve, name string, p plots.Point) []plots.Curve {
	i := slices.IndexFunc(curves, func(c plots.Curve) bool { return c.Name == name })
	if i < 0 {
		return append(curves, plots.Curve{Name: name, Points: []plots.Point{p}})
	}
	curves[i].Points = append(curves[i].Points, p)
	return curves
}

// barChart converts a panel to a bar chart, stacked by latency component. The bars of a control
// experiment follow the bars of the original measurement.
func barChart(p study.Panel) plots.Chart {
	p = withControlBars(p)
	chart := plots.Chart{Heading: p.Heading, X: plots.Axis{Label: p.X.Label, Names: p.X.Names}, Y: plots.Axis{Label: p.Y.Label}}
	if strings.HasSuffix(p.Y.Label, "(%)") { // otherwise, the longest bar would look like 100%
		chart.Y.Cover = []float64{min(slices.Max(covering(p.Y).Cover), 100)}
	}
	for _, c := range p.Curves {
		curve := measured(c)
		curve.Style, curve.Categories = plots.Bars, slices.Clone(p.X.Names)
		// An overloaded bar is labelled as a lower bound, which a percentile may not be.
		curve.Overloaded = slices.DeleteFunc(curve.Overloaded, func(x float64) bool {
			return slices.ContainsFunc(c.Points, func(p study.Point) bool { return p.X == x && !p.AtLeast })
		})
		curve.Parts = partsOf(c)
		for _, point := range c.Points {
			if math.IsNaN(float64(point.Y)) && point.Text != "" { // the table's reason why there is no value
				curve.Labels = append(curve.Labels, plots.Label{X: point.X, Y: math.NaN(), Text: point.Text})
			}
		}
		chart.Curves = append(chart.Curves, curve)
	}
	return chart
}

// withControlBars returns a copy of p with an additional position on the x axis for each control
// experiment. All of a panel's control experiments repeat the same original position.
func withControlBars(p study.Panel) study.Panel {
	if len(p.Controls) == 0 {
		return p
	}
	original := int(p.Controls[0].Curves[0].Points[0].X)
	p.X.Names = slices.Clone(p.X.Names)
	p.Curves = slices.Clone(p.Curves)
	for i, c := range p.Curves {
		p.Curves[i].Points = slices.Clone(c.Points)
		for j, point := range c.Points {
			if point.X > float64(original) {
				p.Curves[i].Points[j].X += float64(len(p.Controls))
			}
		}
	}
	rerun := "rerun "
	if name := p.X.Names[original]; name != "" {
		rerun = name + ", " + rerun
	}
	p.X.Names[original] = cmp.Or(p.X.Names[original], "original")
	for n, control := range p.Controls {
		index := original + 1 + n
		p.X.Names = slices.Insert(p.X.Names, index, rerun+control.Label)
		for _, c := range control.Curves {
			point := c.Points[0]
			point.X = float64(index)
			i := slices.IndexFunc(p.Curves, func(other study.Curve) bool { return other.Name == c.Name })
			p.Curves[i].Points = append(p.Curves[i].Points, point)
		}
	}
	for _, c := range p.Curves { // the order of the points is the order of the bars
		slices.SortStableFunc(c.Points, func(a, b study.Point) int { return cmp.Compare(a.X, b.X) })
	}
	return p
}
