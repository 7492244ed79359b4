package comparison

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/study"
	"quorumlab/internal/text/names"
	"quorumlab/plots"
)

// curveOf returns a curve of one protocol's values for a metric, with confidence intervals. It
// plots cases[i] at xs[i].
func (t *Table) curveOf(metric string, protocol int, cases []string, xs []float64) plots.Curve {
	curve := plots.Curve{Name: t.Protocols[protocol], Style: plots.Marked}
	for i, which := range cases {
		e := t.estimate(which, metric, protocol)
		curve.Points = append(curve.Points, plots.Point{X: xs[i], Y: t.Mean(which, metric, protocol)})
		curve.Band = append(curve.Band, plots.Range{X: xs[i], Low: e.Low, High: e.High})
	}
	return curve
}

// chartByNumber plots a metric against the number in each case's name, such as the 5 in "n=5".
func (t *Table) chartByNumber(x, y plots.Axis, kind numberedCases, metric string) plots.Chart {
	xs, cases := kind.among(t.Aspect.Cases)
	x.Ticks = xs
	chart := plots.Chart{X: x, Y: y}
	for i := range t.Protocols {
		chart.Curves = append(chart.Curves, t.curveOf(metric, i, cases, xs))
	}
	return chart
}

// chartByName returns a bar chart of a metric, omitting the cases in which it was not measured.
func (t *Table) chartByName(xLabel, yLabel, metric string) plots.Chart {
	var cases []string
	var xs []float64
	for _, which := range t.Aspect.Cases {
		if t.has(0, which, metric) || t.has(1, which, metric) {
			xs = append(xs, float64(len(cases)))
			cases = append(cases, which)
		}
	}
	chart := plots.Chart{X: plots.Axis{Label: xLabel, Names: cases}, Y: plots.Axis{Label: yLabel}}
	for i := range t.Protocols {
		curve := t.curveOf(metric, i, cases, xs)
		curve.Style = plots.Bars
		chart.Curves = append(chart.Curves, curve)
	}
	return chart
}

// slide returns a figure with the same layout as a study's. The title names what the charts plot,
// and the subtitle, which may be empty, states the finding.
func (t *Table) slide(name, title, subtitle string, charts ...plots.Chart) Picture {
	minTrials, maxTrials := t.Aspect.Trials, 0
	for _, which := range t.Aspect.Cases {
		minTrials, maxTrials = min(minTrials, t.Aspect.trials(which)), max(maxTrials, t.Aspect.trials(which))
	}
	seeds := names.Count(maxTrials, "seed")
	if minTrials < maxTrials {
		seeds = fmt.Sprintf("%d to %s", minTrials, seeds)
	}
	f := plots.Slide(title, charts...)
	f.Finding = strings.TrimSuffix(sentence(subtitle), ".")
	if slices.ContainsFunc(charts, hasIntervals) {
		seeds += ", 95 % confidence intervals"
	}
	f.Caption = fmt.Sprintf("%s %s.", t.Aspect.brief, seeds) + t.choices()
	f.Description = strings.TrimSpace(t.Aspect.Setup + "\n" + t.options() + t.assumptions())
	return Picture{name, f}
}

// choices returns the caption's sentences about the assumptions that are not defaults.
func (t *Table) choices() (text string) {
	if cost := study.CPUTimeOf(t.clusters); cost != "" {
		text += " CPU time per message: " + cost + "."
	}
	if t.plain {
		text += " Protocol extensions: off."
	}
	return text
}

// assumptions returns a newline and the line that states the CPU time, retry timeout and extensions.
func (t *Table) assumptions() string {
	switch {
	case len(t.clusters) == 0:
		return ""
	case t.plain:
		return "\n" + study.AssumptionsOf(t.clusters, "off")
	}
	return "\n" + study.AssumptionsOf(t.clusters, "on")
}

func hasIntervals(chart plots.Chart) bool {
	isInterval := func(r plots.Range) bool { return r.Low <= r.High }
	return slices.ContainsFunc(chart.Curves, func(c plots.Curve) bool { return slices.ContainsFunc(c.Band, isInterval) })
}
