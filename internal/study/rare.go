package study

import (
	"math"
	"slices"

	"quorumlab/internal/study/stats"
)

// Student's t interval is unsuitable for rare events: if no run contains an event, it collapses to
// [0, 0]. The intervals in this file allow for events that were not observed.

// proportionOf estimates the mean of samples that are either zero or whole, such as 0 and 100. It
// uses the Clopper-Pearson interval.
func proportionOf(bySeed []float64, whole float64) Estimate {
	e := studentMean(bySeed)
	if math.IsNaN(e.Value) {
		return e
	}
	n, hits := len(e.bySeed), countOf(e.bySeed, whole)
	e.bounds = func(level float64) (low, high float64) {
		tail := (1 - level) / 2
		return whole * (1 - stats.HighestShare(n-hits, n, tail)), whole * stats.HighestShare(hits, n, tail)
	}
	return e.withInterval()
}

// meanOfEvents estimates the mean of a metric that may be driven by rare events. The step is the
// minimum amount by which one event changes a run's value, or zero if unknown.
//
// If many runs share the minimum or maximum value, the deviations of the remaining runs are treated
// as events. Their sum is assigned the gamma interval of Fay and Feuer for weighted Poisson counts,
// which for unweighted events is Garwood's exact interval.
func meanOfEvents(bySeed []float64, step float64) Estimate {
	e := studentMean(bySeed)
	if math.IsNaN(e.Value) {
		return e
	}
	n := len(e.bySeed)
	lowest, highest := slices.Min(e.bySeed), slices.Max(e.bySeed)
	atLowest, atHighest := countOf(e.bySeed, lowest), countOf(e.bySeed, highest)
	modeCount := max(atLowest, atHighest)
	weight := max(highest-lowest, step) / float64(n)
	if weight <= 1e-12*math.Abs(highest) { // the values differ only by rounding error
		return e
	}
	if modeCount < max(2, n/5) {
		return e.withSkew()
	}
	student := e.bounds
	base := lowest
	if atHighest > atLowest {
		base = highest
	}
	variance := e.standardError * e.standardError
	if 2*modeCount >= n {
		variance = stats.PoissonVariance(e.bySeed, base)
	}
	e.bounds = func(level float64) (low, high float64) {
		if modeCount == n { // every run has the same value, so an unseen event could move it either way
			_, maxShift := stats.GammaInterval(0, 0, weight, level)
			return base - maxShift, base + maxShift
		}
		minShift, maxShift := stats.GammaInterval(math.Abs(e.Value-base), variance, weight, level)
		low, high = base+minShift, base+maxShift
		if base == highest {
			low, high = base-maxShift, base-minShift
		}
		if base != 0 || 2*modeCount < n { // the runs may agree by chance, so never be narrower than Student's t interval
			studentLow, studentHigh := student(level)
			return min(low, studentLow), max(high, studentHigh)
		}
		return low, high
	}
	return e.withInterval()
}

// withSkew widens Student's interval on the side of the longer tail, using the first term of the
// Edgeworth expansion of the t statistic. Compare does not need this correction, because the skews
// of two similar protocols cancel out.
func (e Estimate) withSkew() Estimate {
	const z = 1.96
	n, thirdMoment := float64(len(e.bySeed)), 0.0
	for _, v := range e.bySeed {
		thirdMoment += math.Pow(v-e.Value, 3) / n
	}
	shift := (2*z*z + 1) * thirdMoment / (6 * n * stats.Covariance(e.bySeed, e.bySeed))
	e.Low += min(shift, 0)
	e.High += max(shift, 0)
	return e
}

func countOf(values []float64, wanted float64) (n int) {
	for _, v := range values {
		if v == wanted {
			n++
		}
	}
	return n
}
