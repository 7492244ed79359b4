// Package latency computes the latency percentiles shown in summaries, figures, studies and
// experiments.
package latency

import (
	"math"
	"slices"
	"time"
)

// LeastBeyond is the minimum number of samples that must lie beyond a percentile for it to be
// reported without a confidence interval. With fewer samples, the value is mostly noise.
const LeastBeyond = 5

// Highest returns the highest quantile that is meaningful for the given number of operations.
func Highest(operations int) float64 { return 1 - LeastBeyond/float64(max(operations, LeastBeyond)) }

// rounding absorbs floating-point error: 0.07 * 100, for example, is slightly more than 7.
const rounding = 1e-6

// rank returns the one-based nearest rank of quantile q in a sample of the given size.
func rank(values int, q float64) int {
	return max(1, min(int(math.Ceil(q*float64(values)-rounding)), values))
}

// Quantile returns the q-quantile of a sorted slice, using the nearest-rank method. It returns zero
// if the slice is empty.
func Quantile[T time.Duration | float64](sorted []T, q float64) T {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[rank(len(sorted), q)-1]
}

// Beyond returns the number of operations that lie between quantile q and the nearer end of the sample.
func Beyond(operations int, q float64) int { return operations - rank(operations, max(q, 1-q)) }

// Enough reports whether there are enough operations for quantile q to be meaningful without a
// confidence interval.
func Enough(operations int, q float64) bool { return Beyond(operations, q) >= LeastBeyond }

// Needed returns the minimum number of operations that is [Enough] for quantile q, where 0 < q < 1.
func Needed(q float64) int { return int(math.Ceil((LeastBeyond - rounding) / min(q, 1-q))) }

// Counts holds the number of operations in a sample that did and did not receive a response.
type Counts struct{ Answered, Unanswered int }

// All returns the total number of operations.
func (c Counts) All() int { return c.Answered + c.Unanswered }

// Enough reports whether there are enough operations to report the given percentile. The 100th
// percentile, which is the maximum, requires only one.
func (c Counts) Enough(percent int) bool {
	if percent == 100 {
		return c.All() > 0
	}
	return Enough(c.All(), float64(percent)/100)
}

// Text returns the text to display for a percentile, which is normally value. It returns a
// placeholder if there are too few operations, or if the percentile falls on an operation without a
// response.
func (c Counts) Text(percent int, value string) string {
	switch {
	case !c.Enough(percent):
		return "-"
	case rank(c.All(), float64(percent)/100) > c.Answered:
		return "no response"
	}
	return value
}

// Sample holds a set of operation latencies. Operations without a response rank above all completed
// operations.
type Sample struct {
	Counts
	// Sorted lists the latencies in ascending order. For an operation without a response, the value
	// is the time that the client waited or the highest latency of a completed operation, whichever
	// is greater.
	Sorted []time.Duration
}

// NewSample returns a sample built from the latencies of completed operations and the wait times of
// operations without a response. The slices need not be sorted.
func NewSample(answered, unanswered []time.Duration) Sample {
	s := Sample{Counts{len(answered), len(unanswered)}, slices.Concat(answered, unanswered)}
	slices.Sort(s.Sorted[:s.Answered])
	slices.Sort(s.Sorted[s.Answered:])
	for i := max(s.Answered, 1); i < len(s.Sorted); i++ {
		s.Sorted[i] = max(s.Sorted[i], s.Sorted[i-1])
	}
	return s
}

// Percentile returns the given percentile, using the nearest-rank method. It returns zero if the
// sample is empty.
func (s Sample) Percentile(percent int) time.Duration {
	return Quantile(s.Sorted, float64(percent)/100)
}
