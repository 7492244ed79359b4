package plots

import "time"

// maxMarks is the maximum number of operations to plot. More markers would be slow to draw and
// would only hide each other.
const maxMarks = 5000

// thin downsamples operations to at most limit. To preserve outliers and rare outcomes, it divides
// the run into short intervals and keeps the fastest and slowest operation for each outcome in each
// interval. The remaining operations are sampled evenly.
func thin(operations []Operation, end time.Duration, limit int) []Operation {
	if len(operations) <= limit {
		return operations
	}
	// Choose the number of time intervals so that outliers use at most half of the limit. Each
	// interval keeps its fastest and slowest operation for each of the three outcomes.
	columns := limit / (2 * 2 * len(outcomes))
	keep := make([]bool, len(operations))
	for _, i := range extremes(operations, end, columns) {
		keep[i] = true
	}
	budget, others := limit, len(operations)
	for _, kept := range keep {
		if kept {
			budget--
			others--
		}
	}
	thinned := make([]Operation, 0, limit)
	seen := 0
	for i, operation := range operations {
		if !keep[i] {
			// Sample evenly, by keeping n*budget/others of the first n remaining operations.
			keep[i] = (seen+1)*budget/others > seen*budget/others
			seen++
		}
		if keep[i] {
			thinned = append(thinned, operation)
		}
	}
	return thinned
}

// extremes returns the indexes of the fastest and slowest operation for each outcome in each
// interval. The result may contain duplicates.
func extremes(operations []Operation, end time.Duration, columns int) []int {
	type cell struct {
		column  int
		outcome Outcome
	}
	type pair struct{ fastest, slowest int }
	pairs := make(map[cell]pair)
	for i, operation := range operations {
		at := cell{int(float64(columns) * float64(endOf(operation)) / float64(max(end, 1))), validOutcome(operation.Outcome)}
		best, known := pairs[at]
		if !known {
			best = pair{i, i}
		}
		if operation.Latency < operations[best.fastest].Latency {
			best.fastest = i
		}
		if operation.Latency > operations[best.slowest].Latency {
			best.slowest = i
		}
		pairs[at] = best
	}
	indices := make([]int, 0, 2*len(pairs))
	for _, found := range pairs {
		indices = append(indices, found.fastest, found.slowest)
	}
	return indices
}
