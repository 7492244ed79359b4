package figure

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study"
	"quorumlab/plots"
)

// placeName returns the name of a value on the x axis.
func placeName(x study.Axis, place float64) string {
	if len(x.Names) > 0 {
		return x.Names[int(place)]
	}
	return strings.TrimSpace(fmt.Sprintf("%.9g %s", place, x.Unit))
}

const unchanged = "as it is"

// withControlBars returns a panel for stacked bars. Each place has a label, and controls follow the place that they repeat.
func withControlBars(p study.Panel) study.Panel {
	original := p.X
	p.X = study.Axis{Label: original.Label}
	p.Curves = slices.Clone(p.Curves)
	for _, point := range p.Curves[0].Points {
		p.X.Ticks = append(p.X.Ticks, point.X)
		p.X.Labels = append(p.X.Labels, cmp.Or(placeName(original, point.X), unchanged))
	}
	for _, control := range p.Controls {
		place := control.Curves[0].Points[0].X
		label := strings.TrimPrefix(placeName(original, place)+", "+control.Label, ", ")
		for slices.Contains(p.X.Ticks, place) { // bars use it only for their order
			place = math.Nextafter(place, math.Inf(1))
		}
		p.X.Ticks = append(p.X.Ticks, place)
		p.X.Labels = append(p.X.Labels, label)
		addPoints(p.Curves, control, place)
	}
	return p
}

// addPoints adds the points of a control to the curves with the same names.
func addPoints(curves []study.Curve, control study.Control, place float64) {
	for _, c := range control.Curves {
		point := c.Points[0]
		point.X = place
		i := slices.IndexFunc(curves, func(other study.Curve) bool { return other.Name == c.Name })
		curves[i].Points = append(slices.Clip(curves[i].Points), point)
	}
}

// controlCharts returns plain bars for each place with controls, for a measure that has no stacked ones.
func controlCharts(p study.Panel) (charts []plots.Chart) {
	for i, point := range p.Curves[0].Points {
		beside := study.Panel{Heading: p.Heading, X: study.Axis{Names: []string{unchanged}}, Y: study.Axis{Label: p.Y.Label}}
		if name := placeName(p.X, point.X); name != "" {
			beside.X.Label = p.X.Label + ": " + name
		}
		for _, c := range p.Curves {
			c.Points = []study.Point{c.Points[i]}
			c.Points[0].X = 0
			beside.Curves = append(beside.Curves, c)
		}
		for _, control := range p.Controls {
			if control.Curves[0].Points[0].X == point.X {
				addPoints(beside.Curves, control, float64(len(beside.X.Names)))
				beside.X.Names = append(beside.X.Names, control.Label)
			}
		}
		if len(beside.X.Names) > 1 {
			charts = append(charts, chartOf(beside))
		}
	}
	return charts
}
