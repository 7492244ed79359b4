// Package figure draws the results of a study, and writes their files.
package figure

import (
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study"
	"quorumlab/plots"
)

// Draw returns the whole figure of a study. Its caption ends with the command that makes it.
func Draw(t *study.Table, command string) *plots.Figure {
	f := draw(t, t.Panels(), command)
	if pages := f.Pages(); len(pages) == 1 {
		return pages[0]
	}
	return f
}

// drawPages returns the figure in pictures that fit a slide. The first has the panel that its finding is about.
func drawPages(t *study.Table, command string) []*plots.Figure {
	panels := t.Panels()
	pages := draw(t, panels, command).Pages()
	i := slices.IndexFunc(panels, func(p study.Panel) bool { return p.HasFinding })
	if len(pages) == 1 || i <= 0 {
		return pages
	}
	return draw(t, slices.Concat(panels[i:i+1], panels[:i], panels[i+1:]), command).Pages()
}

func draw(t *study.Table, panels []study.Panel, command string) *plots.Figure {
	f := plots.Charts(t.Title(), Charts(panels)...)
	f.Finding = t.Explanation()
	f.Caption = strings.TrimSpace(t.Caption() + "\n" + command)
	return f
}

// mostBusyCharts keeps the charts of busy resources from burying the others. The text names each limit anyway.
const mostBusyCharts = 6

// Charts returns the charts of the panels of means. Times that have parts become stacked bars.
func Charts(panels []study.Panel) (charts []plots.Chart) {
	var busy []plots.Chart
	for _, panel := range panels {
		stacked, hasParts := stackedChart(panel)
		switch {
		case hasParts && len(panel.Formulas) > 0: // bars have no place for a formula
			charts = append(charts, stacked, chartOf(panel))
		case hasParts:
			charts = append(charts, stacked)
		case len(panel.Controls) == 0:
			charts = append(charts, chartOf(panel))
		case len(panel.Curves[0].Points) == 1: // the chart of the controls has all points
			charts = append(charts, controlCharts(panel)...)
		default:
			charts = slices.Concat(charts, []plots.Chart{chartOf(panel)}, controlCharts(panel))
		}
		busy = append(busy, busyCharts(panel)...)
	}
	if len(busy) > mostBusyCharts {
		return charts
	}
	return append(charts, busy...)
}

func chartOf(p study.Panel) plots.Chart {
	chart := plots.Chart{
		Heading: p.Heading,
		X:       xAxis(p.X),
		Y:       yAxis(p.Y),
	}
	for _, c := range p.Curves {
		curve := measured(c)
		if len(p.X.Names) > 0 && !p.Y.Log && p.Y.Min == 0 { // a bar has to begin at zero
			curve.Style = plots.Bars
		}
		chart.Curves = append(chart.Curves, curve)
	}
	for _, c := range p.Formulas {
		line := plots.Curve{Name: c.Name, Style: plots.Dotted}
		for _, point := range c.Points {
			line.Points = append(line.Points, plots.Point{X: point.X, Y: float64(point.Y)})
		}
		chart.Curves = append(chart.Curves, line)
	}
	return chart
}

func xAxis(a study.Axis) plots.Axis {
	return plots.Axis{Label: a.Label, Log: a.Log, Ticks: a.Ticks, Names: a.Names}
}

// yAxis leaves some room beyond the data, so that no marker or arrow is cut off.
func yAxis(a study.Axis) plots.Axis {
	axis := plots.Axis{Label: a.Label, Log: a.Log, Min: a.Min, Max: a.Max}
	room := (a.Max - a.Min) / 12
	switch {
	case a.Log:
		axis.Min, axis.Max = a.Min/1.25, a.Max*math.Pow(a.Max/a.Min, 1.0/8)
	case a.Min == 0:
		axis.Max += 1.5 * room
	default:
		axis.Min, axis.Max = a.Min-room/2, a.Max+room/2
	}
	return axis
}

func measured(c study.Curve) plots.Curve {
	curve := plots.Curve{Name: c.Name, Style: plots.Marked}
	for _, p := range c.Points {
		curve.Points = append(curve.Points, plots.Point{X: p.X, Y: float64(p.Y)})
		interval := plots.Range{X: p.X, Low: math.NaN(), High: math.NaN()}
		switch {
		case p.Overloaded:
			curve.Overloaded = append(curve.Overloaded, p.X)
		case p.AtLeast:
			curve.AtLeast = append(curve.AtLeast, p.X)
		default:
			interval.Low, interval.High = float64(p.Low), float64(p.High)
		}
		curve.Band = append(curve.Band, interval)
	}
	return curve
}
