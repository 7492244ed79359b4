package study

import (
	"math"
	"slices"

	"quorumlab/internal/study/stats"
)

// Student's t fails for rare events: if no run has one, its interval is from 0 to 0. These intervals allow for
// events that the runs have not shown.

// proportionOf estimates the mean of numbers that are either zero or whole, such as 0 and 100. The interval is
// Clopper and Pearson's.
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

// meanOfEvents estimates a mean. Step is the least by which one event changes the number of a run, or zero if
// that is unknown.
//
// If many runs have exactly the lowest or the highest number, the others have had events. Their sum gets the
// gamma interval of Fay and Feuer for weighted Poisson counts. For single events, that is Garwood's exact one.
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
	if weight <= 1e-12*math.Abs(highest) { // only rounding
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
		if modeCount == n { // an event may change the number in either direction
			_, maxShift := stats.GammaInterval(0, 0, weight, level)
			return base - maxShift, base + maxShift
		}
		minShift, maxShift := stats.GammaInterval(math.Abs(e.Value-base), variance, weight, level)
		low, high = base+minShift, base+maxShift
		if base == highest {
			low, high = base-maxShift, base-minShift
		}
		if base != 0 || 2*modeCount < n { // the runs may agree by chance
			studentLow, studentHigh := student(level)
			return min(low, studentLow), max(high, studentHigh)
		}
		return low, high
	}
	return e.withInterval()
}

// withSkew widens Student's interval on the side of a long tail, by the first term of the Edgeworth expansion
// of t. Compare doesn't need that, because the tails of two similar protocols cancel.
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
