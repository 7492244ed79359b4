package experiment

import (
	"math"
	"slices"

	"quorumlab/internal/text/latency"
)

// Sample holds the measurements for a case, as a table with one row per trial and one column per
// measured quantity.
type Sample struct {
	width  int
	values []float64 // in row-major order
}

// Trials returns the number of trials.
func (s Sample) Trials() int { return len(s.values) / s.width }

// Column returns the i-th value from each trial, in trial order.
func (s Sample) Column(i int) []float64 {
	column := make([]float64, 0, s.Trials())
	for at := i; at < len(s.values); at += s.width {
		column = append(column, s.values[at])
	}
	return column
}

// Mean returns the mean of column i.
func (s Sample) Mean(i int) float64 { return mean(s.Column(i)) }

// Sorted returns column i in ascending order. It omits NaN values, which indicate that a trial
// could not take the measurement.
func (s Sample) Sorted(i int) []float64 {
	column := slices.DeleteFunc(s.Column(i), math.IsNaN)
	slices.Sort(column)
	return column
}

func mean(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// deviation returns the population standard deviation of values.
func deviation(values []float64) float64 {
	m, sum := mean(values), 0.0
	for _, v := range values {
		sum += (v - m) * (v - m)
	}
	return math.Sqrt(sum / float64(max(len(values), 1)))
}

func quantile(sorted []float64, p float64) float64 { return latency.Quantile(sorted, p) }
