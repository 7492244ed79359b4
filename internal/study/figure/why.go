package figure

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study"
	"quorumlab/internal/study/critical"
	"quorumlab/plots"
)

// partsOf returns a curve for each part that some point of a curve has.
func partsOf(c study.Curve) (parts []plots.Curve) {
	for _, p := range c.Points {
		for _, part := range p.Parts {
			parts = withPoint(parts, part.Name, plots.Point{X: p.X, Y: float64(part.Value)})
		}
	}
	for i := range parts {
		parts[i].Series = critical.Part(parts[i].Name).Series()
	}
	slices.SortStableFunc(parts, func(a, b plots.Curve) int { return critical.Part(a.Name).Rank() - critical.Part(b.Name).Rank() })
	return parts
}

// withPoint adds a point to the curve with a name.
func withPoint(curves []plots.Curve, name string, p plots.Point) []plots.Curve {
	i := slices.IndexFunc(curves, func(c plots.Curve) bool { return c.Name == name })
	if i < 0 {
		return append(curves, plots.Curve{Name: name, Points: []plots.Point{p}})
	}
	curves[i].Points = append(curves[i].Points, p)
	return curves
}

// stackedChart returns the stacked bars of a panel. It returns false if no point has parts.
func stackedChart(p study.Panel) (chart plots.Chart, ok bool) {
	if len(p.Controls) > 0 {
		p = withControlBars(p)
	}
	chart = plots.Chart{Heading: p.Heading, X: xAxis(p.X), Y: plots.Axis{Label: p.Y.Label, Max: p.Y.Max}}
	chart.X.Labels = p.X.Labels
	for _, tick := range p.X.Ticks[len(p.X.Labels):] {
		chart.X.Labels = append(chart.X.Labels, placeName(p.X, tick))
	}
	for _, c := range p.Curves {
		curve := measured(c)
		curve.Parts = partsOf(c)
		chart.Curves = append(chart.Curves, curve)
		ok = ok || len(curve.Parts) > 0
	}
	return chart, ok
}

// busyCharts returns a chart for each curve of throughput, with the share of the time in which each resource is busy.
func busyCharts(p study.Panel) (charts []plots.Chart) {
	for _, c := range p.Curves {
		chart := plots.Chart{
			Heading: strings.TrimSuffix(c.Name+", "+p.Heading, ", "),
			X:       xAxis(p.X),
			Y:       plots.Axis{Label: "time in which it is busy (%)", Max: 105},
		}
		for _, resource := range busyResources(p) {
			chart.Curves = append(chart.Curves, busyCurve(c, resource, len(p.X.Names) > 0))
		}
		if len(chart.Curves) > 0 {
			charts = append(charts, chart)
		}
	}
	return charts
}

// busyResources returns those that are worth a curve.
func busyResources(p study.Panel) (resources []string) {
	const notable = 10 // percent
	for _, c := range p.Curves {
		for _, point := range c.Points {
			for _, share := range point.Busy {
				if share.Percent >= notable && !slices.Contains(resources, share.Resource) {
					resources = append(resources, share.Resource)
				}
			}
		}
	}
	rank := func(name string) int { return slices.Index(critical.Resources(), critical.Resource(name)) }
	slices.SortStableFunc(resources, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return resources
}

func busyCurve(c study.Curve, resource string, asBars bool) plots.Curve {
	curve := plots.Curve{Name: resource, Style: plots.Marked}
	if asBars {
		curve.Style = plots.Bars
	}
	for _, p := range c.Points {
		point := plots.Point{X: p.X}
		if i := slices.IndexFunc(p.Busy, func(s study.BusyShare) bool { return s.Resource == resource }); i >= 0 {
			point.Y = float64(p.Busy[i].Percent)
		} else if math.IsNaN(float64(p.Y)) {
			point.Y = math.NaN()
		}
		curve.Points = append(curve.Points, point)
	}
	return curve
}
