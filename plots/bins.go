package plots

import (
	"time"

	"gonum.org/v1/plot/plotter"
)

// bins is a histogram of operations by end time. All bins have the same width except the last,
// which extends to the end of the run and is 0.5 to 1.5 times as wide.
type bins struct {
	width, end time.Duration
	counts     []int
}

// binWidth chooses a round bin width for a run. The bins should be narrow enough to show detail,
// but wide enough to contain several operations each.
func binWidth(length time.Duration, operations int) time.Duration {
	const maxBins, minBins, operationsPerBin = 120, 10, 5
	if length <= 0 {
		return time.Second
	}
	count := min(max(operations/operationsPerBin, minBins), maxBins)
	return time.Duration(max(roundUp(float64(length)/float64(count)), 1))
}

// countInBins builds a histogram of the operations' end times, covering the range from zero to end.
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

// edge returns the start time of bin i, or the end of the last bin if i equals the number of bins.
func (b bins) edge(i int) time.Duration {
	if i == len(b.counts) {
		return b.end
	}
	return time.Duration(i) * b.width
}

// rate returns the throughput in bin i, in operations per second.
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

// outlines returns the top edge of the histogram as a list of polylines. Empty bins interrupt the
// line unless withZero is set.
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
