package plots

import (
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"

	"quorumlab/internal/text/latency"
)

// LatencyDistribution draws latency by percentile for each run. As in HdrHistogram's plots, each further nine
// of 90, 99, 99.9 has the same room, so that the tail can be read.
//
// A curve ends where fewer than five operations are beyond it. Operations without an answer are the slowest:
// the curve leaves the picture where they begin. Failed operations are left out, and the picture says so.
func LatencyDistribution(runs ...Run) *Figure {
	kind := latencyKindOf(runs...)
	p := newPlot("percentile", kind.axis)
	figure := &Figure{Title: titled("Latency distribution", runs...)}
	figure.numbers = [][]string{{"run", "percentile", kind.axis}}
	kind.noteEarly(figure, runs...)

	var names []string
	var samples []latency.Sample
	var shown []Operation
	maxCount := 0
	for _, run := range runs {
		operations, _ := kind.measured(run)
		s := sampleOf(operations)
		names = append(names, run.Name)
		samples = append(samples, s)
		maxCount = max(maxCount, s.All())
		for _, step := range tailSteps(s) {
			shown = append(shown, Operation{Latency: step.latency})
			figure.numbers = append(figure.numbers, []string{textCell(nameOf(run)), numberCell(100 * step.fraction), numberCell(milliseconds(step.latency))})
		}
		if s.Unanswered > 0 {
			figure.note("%s: %s of %s %s. The curve leaves the picture if it reaches them.",
				nameOf(run), thousands(s.Unanswered), kind.count(s.All()), kind.unanswered)
		}
		if failed := len(operations) - s.All(); failed > 0 {
			figure.note("%s: leaves out %s (%s).", nameOf(run), kind.count(failed), kind.outcomes[Failed])
		}
	}
	percentileAxis(&p.X, latency.Highest(maxCount))
	latencyAxis(&p.Y, shown)
	layer(p, grid())
	var lines []*plotter.Line
	for i, look := range looksOfNames(names) {
		line := &plotter.Line{XYs: tailLine(samples[i], p.Y), LineStyle: look.line()}
		lines = append(lines, line)
		figure.addLegend(line, "%s: %s", nameOf(runs[i]), percentilesOf(samples[i]))
	}
	slices.SortStableFunc(lines, func(a, b *plotter.Line) int { return len(a.Dashes) - len(b.Dashes) }) // solid ones below
	for _, line := range lines {
		layer(p, line)
	}
	switch {
	case maxCount == 0:
		layer(p, message("no operations"))
	case !slices.ContainsFunc(samples, func(s latency.Sample) bool { return s.Answered > 0 }):
		layer(p, message("no operation ended ok"))
	case len(shown) == 0:
		layer(p, message("too few "+kind.noun+"s"))
	default:
		figure.note("A curve ends where fewer than five %ss are slower.", kind.noun)
	}
	if countZeroLatency(shown) > 0 {
		figure.note("Latencies that are too short to measure are drawn on the lower edge.")
	}
	figure.panels = []panel{{plot: p, height: soloHeight, right: margin}}
	return figure
}

// percentilesOf returns the median, the highest percentile that has enough operations, and the maximum.
func percentilesOf(s latency.Sample) string {
	if s.Answered == 0 {
		return "none ok"
	}
	text := func(percent int) string {
		return s.Text(percent, threeDigits(milliseconds(s.Percentile(percent)))+" ms")
	}
	all := ""
	if s.Enough(50) {
		all = "p50 " + text(50) + ", "
	}
	for _, percent := range []int{99, 95, 90} {
		if s.Enough(percent) {
			all += fmt.Sprintf("p%d %s, ", percent, text(percent))
			break
		}
	}
	return all + "max " + text(100)
}

// nines returns the position of a fraction on the axis of percentiles: 1 for 0.9, and 2 for 0.99.
func nines(fraction float64) float64 { return -math.Log10(1 - fraction) }

// percentileAxis sets up an axis that ends at the first label beyond a fraction.
func percentileAxis(axis *plot.Axis, highest float64) {
	ticks := []plot.Tick{{Value: 0, Label: "0"}, {Value: nines(0.5), Label: "50"}}
	end := max(math.Ceil(nines(highest)-1e-9), 1)
	for n := 1.0; n <= end; n++ {
		ticks = append(ticks, plot.Tick{Value: n, Label: formatNumber(100 - 100/math.Pow(10, n))})
	}
	axis.Min, axis.Max = 0, end
	axis.Tick.Marker = plot.ConstantTicks(ticks)
}

// step is a point of a distribution: the fraction of operations whose latency is at most this one.
type step struct {
	latency  time.Duration
	fraction float64
}

// maxSteps limits the number of steps. A thousandth of the length of an axis is about a pixel.
const maxSteps = 1000

// tailSteps returns the distribution of the answered operations, as far as there are enough operations. The
// steps are evenly spread over the axis of percentiles.
func tailSteps(s latency.Sample) (steps []step) {
	if !s.Enough(50) || s.Answered == 0 {
		return nil
	}
	count := float64(s.All())
	last := min(int(math.Round(latency.Highest(s.All())*count)), s.Answered)
	minSpacing := nines(float64(last)/count) / maxSteps
	steps = []step{{s.Sorted[0], 0}}
	for rank := 1; rank <= last; rank++ {
		fraction := float64(rank) / count
		if rank == last || nines(fraction)-nines(steps[len(steps)-1].fraction) >= minSpacing {
			steps = append(steps, step{s.Sorted[rank-1], fraction})
		}
	}
	return steps
}

// tailLine returns the curve of a sample on a latency axis.
func tailLine(s latency.Sample, axis plot.Axis) (line plotter.XYs) {
	for _, step := range tailSteps(s) {
		line = append(line, plotter.XY{X: nines(step.fraction), Y: onLatencyAxis(axis, step.latency)})
	}
	if len(line) > 0 && float64(s.Answered)/float64(s.All()) < latency.Highest(s.All()) {
		line = append(line, plotter.XY{X: line[len(line)-1].X, Y: axis.Max})
	}
	return line
}
