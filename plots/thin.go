package plots

import (
	"math"

	"gonum.org/v1/plot/plotter"
)

// maxMarks is the maximum number of markers to draw for one curve. More would be slow to draw and
// would only hide each other.
const maxMarks = 5000

// thin downsamples points to at most limit. To preserve outliers, it divides the x axis into short
// intervals and keeps the lowest and highest point in each. The remaining points are sampled evenly.
func thin(points plotter.XYs, limit int) plotter.XYs {
	if len(points) <= limit {
		return points
	}
	keep := make([]bool, len(points))
	budget, others := limit, len(points)
	for _, i := range extremes(points, max(limit/8, 1)) { // outliers use at most a quarter of the limit
		if !keep[i] {
			keep[i] = true
			budget--
			others--
		}
	}
	thinned := make(plotter.XYs, 0, limit)
	seen := 0
	for i, xy := range points {
		if !keep[i] {
			// Sample evenly, by keeping n*budget/others of the first n remaining points.
			keep[i] = (seen+1)*budget/others > seen*budget/others
			seen++
		}
		if keep[i] {
			thinned = append(thinned, xy)
		}
	}
	return thinned
}

// extremes returns the indexes of the lowest and highest point in each of the given number of equal
// intervals. The result may contain duplicates.
func extremes(points plotter.XYs, intervals int) (indexes []int) {
	left, right, _, _ := plotter.XYRange(points)
	width := max(right-left, math.SmallestNonzeroFloat64)
	type pair struct{ lowest, highest int }
	pairs := make([]*pair, intervals)
	for i, xy := range points {
		interval := min(int(float64(intervals)*((xy.X-left)/width)), intervals-1)
		best := pairs[interval]
		switch {
		case best == nil:
			pairs[interval] = &pair{i, i}
		case xy.Y < points[best.lowest].Y:
			best.lowest = i
		case xy.Y > points[best.highest].Y:
			best.highest = i
		}
	}
	for _, best := range pairs {
		if best != nil {
			indexes = append(indexes, best.lowest, best.highest)
		}
	}
	return indexes
}
