package plots

import (
	"slices"
	"time"

	"gonum.org/v1/plot/plotter"
)

// endOfOperation labels time axes. Operations are drawn at their end, not at their call. During an
// outage no operation ends, so the gap in the picture is as long as the outage.
const endOfOperation = "time when the operation ended (s)"

// LatencyOverTime draws a point for each operation of a run, by its end and its latency. Colour and
// shape show the outcome. Faults are shaded, and leader changes are dashed lines. If there are more
// than 5,000 operations, the picture shows a sample with all extremes and says so.
func LatencyOverTime(run Run) *Figure { return LatenciesOverTime(run)[0] }

// LatenciesOverTime draws a figure for each run, as LatencyOverTime does. All of them have the same
// axes.
func LatenciesOverTime(runs ...Run) (figures []*Figure) {
	var all []Operation
	for _, run := range runs {
		all = append(all, run.Operations...)
	}
	for _, run := range runs {
		figures = append(figures, latencyOverTime(run, longest(runs), all))
	}
	return figures
}

// latencyOverTime draws a run on axes with room for all operations up to an end.
func latencyOverTime(run Run, end time.Duration, operations []Operation) *Figure {
	p := newPlot(endOfOperation, "latency (ms)")
	timeAxis(&p.X, end)
	latencyAxis(&p.Y, operations)
	figure := &Figure{Title: titled("Latency over time", run)}
	backdrop(p, run)

	drawn := thin(run.Operations, end, maxMarks)
	all, marks := split(run.Operations), split(drawn)
	for _, outcome := range outcomes {
		scatter := &plotter.Scatter{GlyphStyle: outcomeStyles[outcome].mark}
		for _, operation := range marks[outcome] {
			scatter.XYs = append(scatter.XYs, plotter.XY{
				X: endOf(operation).Seconds(),
				Y: onLatencyAxis(p.Y, operation.Latency),
			})
		}
		layer(p, marked(scatter))
		figure.explain(scatter, "%v: %s", outcome, thousands(len(all[outcome])))
	}
	if len(run.Operations) == 0 {
		layer(p, message("no operations"))
	}
	figure.explainBackdrop(run)
	if len(drawn) < len(run.Operations) {
		figure.note("%s of %s operations are shown: the fastest and slowest in each short interval, and a sample of the others.",
			thousands(len(drawn)), thousands(len(run.Operations)))
	}
	if count := instant(run.Operations); count > 0 {
		figure.note("%s operations without measurable latency are drawn on the lower edge.", thousands(count))
	}
	figure.panels = []panel{{plot: p, faults: slices.Clone(run.Faults), height: soloHeight}}
	return figure
}

// instant counts the operations without latency, which a logarithmic axis can't show.
func instant(operations []Operation) int {
	count := 0
	for _, operation := range operations {
		if operation.Latency <= 0 {
			count++
		}
	}
	return count
}
