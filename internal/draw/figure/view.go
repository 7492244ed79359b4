package figure

import (
	"math"
	"slices"
	"time"

	"quorumlab/internal/study"
	"quorumlab/plots"
)

// DrawView is like Draw, but returns the figure for a distribution or timeline.
func DrawView(t *study.Table, v study.View, command string) *plots.Figure {
	return draw(t.SlideOf(v), command, lineCharts)
}

// lineCharts converts panels with densely sampled curves to line charts without markers.
func lineCharts(panels []study.Panel) (charts []plots.Chart) {
	for _, p := range panels {
		chart := plots.Chart{Heading: p.Heading, X: xAxis(p), Y: yAxis(p, panels), Key: p.Key}
		if p.CutsPeaks {
			chart.CutPeaks, chart.Y.Max = true, p.Y.Max
		}
		for _, c := range p.Curves {
			c.Points, c.Labelled = withDistinctBounds(asShown(c.Points, p.X)), asShown(c.Labelled, p.X)
			curve := measured(c)
			curve.Style = plots.Line
			chart.Curves = append(chart.Curves, curve)
		}
		for _, s := range p.Shades {
			if s.Start <= p.X.Max && max(s.Start, s.End) >= p.X.Min { // the caption lists the other faults
				chart.Faults = append(chart.Faults, plots.Band{Start: seconds(s.Start), End: seconds(s.End), Label: s.Label})
			}
		}
		charts = append(charts, chart)
	}
	return charts
}

func xAxis(p study.Panel) plots.Axis {
	switch {
	case p.X.IsNines:
		return plots.Axis{Label: p.X.Label, Percentile: true, Cover: []float64{0, p.X.Shown(p.X.Max)}}
	case len(p.Y.Ticks) > 0: // a cumulative distribution shows the metric on the x axis
		return covering(p.X)
	}
	return plots.Axis{Label: p.X.Label, Cover: []float64{p.X.Min, p.X.Max}, Ticks: p.X.Ticks}
}

// asShown returns copies of the points, whose X values are the numbers that the axis shows.
func asShown(points []study.Point, axis study.Axis) []study.Point {
	points = slices.Clone(points)
	for i := range points {
		points[i].X = axis.Shown(points[i].X)
	}
	return points
}

// withDistinctBounds moves the second point of a vertical edge imperceptibly to the right if only one of
// the two points is a lower bound. A mark identifies its point by X, and would otherwise apply to both.
func withDistinctBounds(points []study.Point) []study.Point {
	for i := 1; i < len(points); i++ {
		if before := points[i-1]; points[i].X == before.X && points[i].AtLeast != before.AtLeast {
			points[i].X = math.Nextafter(before.X, math.Inf(1))
		}
	}
	return points
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
