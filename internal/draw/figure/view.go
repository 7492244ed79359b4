package figure

import (
	"time"

	"quorumlab/internal/study"
	"quorumlab/plots"
)

// DrawView is like Draw, but returns the figure for a distribution or timeline.
func DrawView(t *study.Table, v study.View, command string) *plots.Figure {
	return draw(t.SlideOf(v), command, Lines)
}

// Lines converts panels with densely sampled curves to line charts without markers.
func Lines(panels []study.Panel) (charts []plots.Chart) {
	for _, p := range panels {
		chart := plots.Chart{
			Heading: p.Heading,
			X:       plots.Axis{Label: p.X.Label, Min: p.X.Min, Max: p.X.Max, Ticks: p.X.Ticks, Labels: p.X.Labels},
			Y:       yAxis(p.Y),
			Key:     p.Key,
		}
		if p.CutsPeaks {
			chart.CutPeaks, chart.Y.Max = true, p.Y.Max
		}
		if len(p.Y.Ticks) > 0 { // a cumulative distribution shows the metric on the x axis
			chart.X = yAxis(p.X)
		}
		for _, c := range p.Curves {
			curve := measured(c)
			curve.Style = plots.Line
			curve.AtLeast = arrowPositions(c.Points, (p.X.Max-p.X.Min)/20)
			chart.Curves = append(chart.Curves, curve)
		}
		chart.Curves = append(references(p), chart.Curves...) // keep the baseline behind the curves
		for _, s := range p.Shades {
			chart.Faults = append(chart.Faults, plots.Band{Start: seconds(s.Start), End: seconds(s.End), Label: s.Label})
		}
		charts = append(charts, chart)
	}
	return charts
}

// arrowPositions returns the x coordinates at which to draw the arrows that indicate lower bounds.
// The arrows are at least distance apart, so that they do not overlap.
func arrowPositions(points []study.Point, distance float64) (positions []float64) {
	for i, p := range points {
		// At a vertical edge of the step curve, an arrow would also appear to mark the exact value
		// on its left as a lower bound, so skip that point.
		followsExact := i > 0 && points[i-1].X == p.X && !points[i-1].AtLeast
		if p.AtLeast && !followsExact && (len(positions) == 0 || p.X >= positions[len(positions)-1]+distance) {
			positions = append(positions, p.X)
		}
	}
	return positions
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
