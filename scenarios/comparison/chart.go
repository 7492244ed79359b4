package comparison

import (
	"cmp"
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

// slide returns a figure whose title states the main finding for the given cases and metrics. The
// charts must show those cases and metrics.
func (t *Table) slide(name string, cases, metrics []string, charts ...plots.Chart) Picture {
	title, cause := t.finding(cases, metrics)
	f := t.newSlide(title, charts...)
	f.Finding = cause
	return Picture{name, f}
}

func (t *Table) newSlide(title string, charts ...plots.Chart) *plots.Figure {
	minTrials, maxTrials := t.Aspect.Trials, 0
	for _, which := range t.Aspect.Cases {
		minTrials, maxTrials = min(minTrials, t.Aspect.trials(which)), max(maxTrials, t.Aspect.trials(which))
	}
	seeds := names.Count(maxTrials, "seed")
	if minTrials < maxTrials {
		seeds = fmt.Sprintf("%d to %s", minTrials, seeds)
	}
	f := plots.Slide(title, charts...)
	if slices.ContainsFunc(charts, hasIntervals) {
		seeds += ", 95 % CIs"
	}
	f.Caption = fmt.Sprintf("%s %s.", t.Aspect.brief, seeds)
	if t.plain {
		f.Caption += "\nExtensions to the published protocols are disabled."
	}
	f.Description = strings.TrimSpace(t.Aspect.Setup + "\n" + t.options())
	return f
}

func hasIntervals(chart plots.Chart) bool {
	isInterval := func(r plots.Range) bool { return r.Low <= r.High }
	return slices.ContainsFunc(chart.Curves, func(c plots.Curve) bool { return slices.ContainsFunc(c.Band, isInterval) })
}

// asOnBar formats a value and its unit with the same precision as the labels in a bar chart.
func asOnBar(value float64, unit string) string {
	unit, _, _ = strings.Cut(unit, " of ")
	text := rounded(value, 2)
	if value >= 10 {
		text = fmt.Sprintf("%.0f", value)
	}
	return strings.TrimSpace(text + " " + unit)
}

// finding returns a title that states the largest difference in the given cases and metrics. It
// prefers differences whose cause was confirmed by a control experiment, and also returns that
// cause. If there is no difference, the title reports whether the protocols are equivalent.
func (t *Table) finding(cases, metrics []string) (title, cause string) {
	var different []Finding
	var labels []string
	counts := make(map[study.Verdict]int)
	for _, r := range t.Aspect.results {
		if !slices.Contains(metrics, r.metric) {
			continue
		}
		labels = append(labels, t.Aspect.metric(r.metric).label())
		for _, which := range cases {
			f, verdict := t.contrast(which, r)
			counts[verdict]++
			if verdict == study.Different {
				if !t.confirm(&f, which, r.metric) {
					f.Why = ""
				}
				for protocol := range f.Values {
					f.Values[protocol] = asOnBar(t.Mean(which, r.metric, protocol), t.Aspect.metric(r.metric).Unit)
				}
				different = append(different, f)
			}
		}
	}
	pair, what := t.Protocols[0]+" and "+t.Protocols[1], strings.Join(labels, ", ")
	if last := len(labels) - 1; last > 0 {
		what = strings.Join(labels[:last], ", ") + " and " + labels[last]
	}
	switch equivalent, inconclusive := counts[study.Alike], counts[study.Undecided]; {
	case len(different) > 0:
	case equivalent == 0:
		return fmt.Sprintf("The comparison of %s is inconclusive for %s", pair, what), ""
	case inconclusive == 0:
		return fmt.Sprintf("%s are equivalent in %s", pair, what), ""
	default:
		return fmt.Sprintf("%s are equivalent in %d of %d measurements of %s, and the rest are inconclusive", pair, equivalent, equivalent+inconclusive, what), ""
	}
	f := slices.MaxFunc(different, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(min(len(a.Why), 1), min(len(b.Why), 1)), cmp.Compare(a.gap, b.gap))
	})
	return fmt.Sprintf("%s differ in %s: %s vs. %s", pair, f.What, f.Values[0], f.Values[1]), f.Why
}
