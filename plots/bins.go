package plots

import (
	"time"

	"gonum.org/v1/plot/plotter"
)

// bins counts operations by the time at which they ended. All bins have the same width except the
// last, which covers the rest of the run and is 0.5 to 1.5 times as wide.
type bins struct {
	width, end time.Duration
	counts     []int
}

// binWidth returns a round width for the bins of a run. Bins are narrow enough to show detail, but
// wide enough to have several operations each.
func binWidth(length time.Duration, operations int) time.Duration {
	const maxBins, minBins, operationsPerBin = 120, 10, 5
	if length <= 0 {
		return time.Second
	}
	count := min(max(operations/operationsPerBin, minBins), maxBins)
	return time.Duration(max(roundUp(float64(length)/float64(count)), 1))
}

// countInBins counts the operations of a run with the given end.
func countInBins(operations []Operation, width, end time.Duration) bins {
	if end <= 0 {
		end = width
	}
	b := bins{width: width, end: end, counts: make([]int, max(1, (end+width/2)/width))}
	for _, operation := range operations {
		b.counts[min(int(endOf(operation)/width), len(b.counts)-1)]++
	}
	return b
}

// edge returns the start of the i-th bin.
func (b bins) edge(i int) time.Duration {
	if i == len(b.counts) {
		return b.end
	}
	return time.Duration(i) * b.width
}

// rate returns the operations per second in the i-th bin.
func (b bins) rate(i int) float64 {
	return float64(b.counts[i]) / (b.edge(i+1) - b.edge(i)).Seconds()
}

func (b bins) highestRate() float64 {
	highest := 0.0
	for i := range b.counts {
		highest = max(highest, b.rate(i))
	}
	return highest
}

// outlines returns the upper edge of the histogram. Unless withZero is set, empty bins are gaps.
func (b bins) outlines(withZero bool) []plotter.XYs {
	var outlines []plotter.XYs
	var outline plotter.XYs
	for i := range b.counts {
		left, right, rate := b.edge(i).Seconds(), b.edge(i+1).Seconds(), b.rate(i)
		if rate > 0 || withZero {
			if outline == nil && i > 0 {
				outline = plotter.XYs{{X: left, Y: 0}}
			}
			outline = append(outline, plotter.XY{X: left, Y: rate}, plotter.XY{X: right, Y: rate})
		} else if outline != nil {
			outlines = append(outlines, append(outline, plotter.XY{X: left, Y: 0}))
			outline = nil
		}
	}
	if outline != nil {
		outlines = append(outlines, outline)
	}
	return outlines
}
