package plots

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
)

// ThroughputOverTime plots the number of operations that ended per second, by outcome. Each run is
// drawn in a separate panel, and all panels use the same axis ranges. Faults are shaded, and leader
// changes are drawn as dashed lines.
func ThroughputOverTime(runs ...Run) *Figure {
	if len(runs) == 0 {
		runs = []Run{{}}
	}
	figure := &Figure{Title: titled("Throughput over time", runs...)}
	figure.numbers = [][]string{{"run", "from (s)", "to (s)", "outcome", "operations per second"}}
	figure.addOutcomeLegend(runs)
	figure.addBackdropLegend(runs...)

	width := commonBinWidth(runs)
	highest := 0.0
	for i, run := range runs {
		counted := make(map[Outcome]bins)
		for outcome, operations := range split(run.Operations) {
			counted[outcome] = countInBins(operations, width, endOfRun(run))
			highest = max(highest, counted[outcome].highestRate())
		}
		for _, outcome := range outcomes {
			figure.numbers = append(figure.numbers, counted[outcome].list(run, outcome)...)
		}
		part := panel{heading: heading(run), plot: throughputPlot(run, counted), height: stackHeight}
		part.x, part.y = Axis{Label: endOfOperation}, Axis{Label: part.plot.Y.Label.Text}
		for _, outcome := range outcomes {
			part.outline = append(part.outline, cornersOf(counted[outcome].outlines(outcome == OK)...)...)
		}
		if len(runs) == 1 {
			part.height = soloHeight
		}
		if i < len(runs)-1 { // label only the bottom time axis
			part.plot.X.Label.Text = ""
		}
		// Do not repeat the fault labels if the previous run has the same faults.
		if i == 0 || !slices.Equal(run.Faults, runs[i-1].Faults) {
			part.faults = slices.Clone(run.Faults)
		}
		figure.panels = append(figure.panels, part)
	}
	if highest == 0 {
		highest = 1
	}
	for _, part := range figure.panels {
		timeAxis(&part.plot.X, latestEnd(runs))
		part.plot.Y.Min, part.plot.Y.Max = 0, 1.05*highest
	}
	figure.note("Rates are averaged over %v intervals.", width)
	return figure
}

// addOutcomeLegend adds a legend entry for each outcome. If the runs use different colours for
// successful operations, each run gets a separate entry for OK.
func (f *Figure) addOutcomeLegend(runs []Run) {
	differ := slices.ContainsFunc(runs, func(r Run) bool { return styleOf(OK, r).mark != styleOf(OK, runs[0]).mark })
	if differ {
		for _, run := range runs {
			f.addLegend(&plotter.Line{LineStyle: styleOf(OK, run).line()}, "ok, %s", nameOf(run))
		}
	}
	for _, outcome := range outcomes {
		if outcome != OK || !differ {
			f.addLegend(&plotter.Line{LineStyle: styleOf(outcome, runs[0]).line()}, "%v", outcome)
		}
	}
}

// list returns the rows for CSV output, one per bin.
func (b bins) list(run Run, outcome Outcome) (rows [][]string) {
	for i := range b.counts {
		rows = append(rows, []string{
			textCell(nameOf(run)), numberCell(b.edge(i).Seconds()), numberCell(b.edge(i + 1).Seconds()),
			outcome.String(), numberCell(b.rate(i)),
		})
	}
	return rows
}

func latestEnd(runs []Run) time.Duration {
	var end time.Duration
	for _, run := range runs {
		end = max(end, endOfRun(run))
	}
	return end
}

// commonBinWidth chooses a single bin width for all the runs. Different widths would be misleading,
// because wider bins smooth out variations in the rate.
func commonBinWidth(runs []Run) time.Duration {
	maxCount := 0
	for _, run := range runs {
		maxCount = max(maxCount, len(run.Operations))
	}
	width := binWidth(latestEnd(runs), maxCount)
	// The plotted rate drops to zero only if an outage spans a whole bin, so we narrow the bins to
	// half the longest response gap. We skip this if such bins could be empty by chance, or if
	// there would be too many to draw.
	const maxBins, operationsPerBin = 500, 8
	minWidth := latestEnd(runs) / time.Duration(min(max(maxCount/operationsPerBin, 1), maxBins))
	for _, run := range runs {
		if fits := time.Duration(roundDown(float64(longestResponseGap(run) / 2))); fits > 0 && fits >= minWidth {
			width = min(width, fits)
		}
	}
	return width
}

// longestResponseGap returns the longest interval between consecutive successful responses.
func longestResponseGap(run Run) (pause time.Duration) {
	var ends []time.Duration
	for _, o := range run.Operations {
		if o.Outcome == OK {
			ends = append(ends, endOf(o))
		}
	}
	slices.Sort(ends)
	for i := 1; i < len(ends); i++ {
		pause = max(pause, ends[i]-ends[i-1])
	}
	return pause
}

// throughputPlot plots the throughput of a single run.
func throughputPlot(run Run, counted map[Outcome]bins) *plot.Plot {
	p := newPlot(endOfOperation, "operations per second")
	p.Y.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick { return linearTicks(low, high, 5) })
	backdrop(p, run)
	if len(run.Operations) == 0 {
		layer(p, message("no operations"))
		return p
	}
	for _, outcome := range outcomes {
		style := styleOf(outcome, run).line()
		// Draw a zero rate only for successful operations.
		for _, outline := range counted[outcome].outlines(outcome == OK) {
			layer(p, &plotter.Line{XYs: outline, LineStyle: style})
		}
	}
	return p
}

// heading returns a panel heading that contains the run's name and its operation counts by outcome.
func heading(run Run) string {
	counts := make([]string, len(outcomes))
	byOutcome := split(run.Operations)
	for i, outcome := range outcomes {
		counts[i] = fmt.Sprintf("%s %v", thousands(len(byOutcome[outcome])), outcome)
	}
	text := strings.Join(counts, ", ")
	if run.Name != "" {
		text = run.Name + ": " + text
	}
	return text
}
