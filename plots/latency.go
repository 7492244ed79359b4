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
// than 5,000 operations, the picture shows a sample with all extremes and says so. For a queue, a point is a
// message, from its publish to its acknowledgement.
func LatencyOverTime(run Run) *Figure { return LatenciesOverTime(run)[0] }

// LatenciesOverTime draws a figure for each run, as LatencyOverTime does. All of them have the same
// axes.
func LatenciesOverTime(runs ...Run) (figures []*Figure) {
	kind := latencyKindOf(runs...)
	var all []Operation
	end := latestEnd(runs)
	for _, run := range runs {
		operations, _ := kind.measured(run)
		all = append(all, operations...)
		end = max(end, endOfRun(Run{Operations: operations}))
	}
	for _, run := range runs {
		figures = append(figures, latencyOverTime(run, kind, end, all))
	}
	return figures
}

// ConfirmationsOverTime is LatencyOverTime for the publishers of a broker. Each operation publishes a message.
// Failed means that the broker confirmed the message and then lost it. Every lost message is drawn.
func ConfirmationsOverTime(run Run) *Figure {
	return latencyOverTime(run, confirmLatency, endOfRun(run), run.Operations)
}

// latencyOverTime draws a run on axes with room for some operations up to an end.
func latencyOverTime(run Run, kind latencyKind, end time.Duration, fitTo []Operation) *Figure {
	p := newPlot(kind.end, kind.axis)
	timeAxis(&p.X, end)
	latencyAxis(&p.Y, fitTo)
	figure := &Figure{Title: titled("Latency over time", run)}
	backdrop(p, run)

	operations, _ := kind.measured(run)
	figure.listed = func() [][]string { return kind.list(operations) }
	drawn := thin(operations, end, maxMarks)
	all, marks := split(operations), split(drawn)
	shown := len(drawn)
	if kind.drawsAllFailed {
		shown += len(all[Failed]) - len(marks[Failed])
		marks[Failed] = all[Failed]
	}
	for _, outcome := range outcomes {
		scatter := &plotter.Scatter{GlyphStyle: styleOf(outcome, run).mark}
		for _, operation := range marks[outcome] {
			scatter.XYs = append(scatter.XYs, plotter.XY{
				X: endOf(operation).Seconds(),
				Y: onLatencyAxis(p.Y, operation.Latency),
			})
		}
		layer(p, marked(scatter))
		figure.addLegend(scatter, "%s: %s", kind.outcomes[outcome], thousands(len(all[outcome])))
	}
	if len(operations) == 0 {
		layer(p, message("no operations"))
	}
	figure.addBackdropLegend(run)
	kind.noteEarly(figure, run)
	if shown < len(operations) {
		figure.note("%s of %s are shown: the fastest and slowest in each short interval, and a sample of the others.",
			thousands(shown), kind.count(len(operations)))
	}
	if count := countZeroLatency(operations); count > 0 {
		figure.note("%s %ss without measurable latency are drawn on the lower edge.", thousands(count), kind.noun)
	}
	figure.panels = []panel{{plot: p, faults: slices.Clone(run.Faults), height: soloHeight}}
	return figure
}

// list returns a table with a row for each operation.
func (k latencyKind) list(operations []Operation) [][]string {
	rows := [][]string{{k.early + " (s)", "ended (s)", k.axis, "outcome"}}
	for _, o := range operations {
		rows = append(rows, []string{
			numberCell(o.Call.Seconds()), numberCell(endOf(o).Seconds()),
			numberCell(milliseconds(o.Latency)), k.outcomes[validOutcome(o.Outcome)],
		})
	}
	return rows
}

// countZeroLatency counts the operations without latency, which a logarithmic axis can't show.
func countZeroLatency(operations []Operation) int {
	count := 0
	for _, operation := range operations {
		if operation.Latency <= 0 {
			count++
		}
	}
	return count
}
