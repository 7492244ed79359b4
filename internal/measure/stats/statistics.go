// Package stats implements the statistical formulas behind a study's confidence intervals.
package stats

import (
	"math"
	"slices"
)

// Mean returns the arithmetic mean of values, or NaN if values is empty.
func Mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// Covariance returns the sample covariance of a and b, which must have the same length.
func Covariance(a, b []float64) float64 {
	meanA, meanB := Mean(a), Mean(b)
	sum := 0.0
	for i := range a {
		sum += (a[i] - meanA) * (b[i] - meanB)
	}
	return sum / float64(len(a)-1)
}

// StandardError returns the standard error of the mean.
func StandardError(values []float64) float64 {
	return math.Sqrt(Covariance(values, values) / float64(len(values)))
}

// Finite returns a copy of values without NaNs and infinities.
func Finite(values []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return !IsFinite(v) })
}

// IsFinite reports whether v is neither NaN nor infinite.
func IsFinite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// bisect uses binary search to find the point between low and high at which holds changes from true
// to false.
func bisect(low, high float64, holds func(float64) bool) float64 {
	for range 50 {
		if middle := (low + high) / 2; holds(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// StudentT returns the two-sided critical value of Student's t distribution: the t for which the
// interval from -t to t has the given probability.
func StudentT(probability float64, degrees int) float64 {
	angle := bisect(0, math.Pi/2, func(angle float64) bool { return studentWithin(angle, degrees) < probability })
	return math.Sqrt(float64(degrees)) * math.Tan(angle)
}

// studentWithin returns the probability that Student's t distribution lies between -t and t, where
// t = √degrees · tan(angle). For integer degrees of freedom, this is a finite sum (Abramowitz and
// Stegun, formulas 26.7.3 and 26.7.4).
func studentWithin(angle float64, degrees int) float64 {
	sin, cos := math.Sincos(angle)
	odd := degrees % 2
	term, sum := math.Pow(cos, float64(odd)), 0.0
	for power := odd; power <= degrees-2; power += 2 {
		sum += term
		term *= cos * cos * float64(power+1) / float64(power+2)
	}
	if odd == 1 {
		return (angle + sin*sum) * 2 / math.Pi
	}
	return sin * sum
}

// BinomialAtMost returns the probability of at most hits successes in n trials, each of which
// succeeds with probability p.
func BinomialAtMost(hits, n int, p float64) (sum float64) {
	logTerm := float64(n) * math.Log1p(-p)
	for k := range hits + 1 {
		sum += math.Exp(logTerm)
		logTerm += math.Log(float64(n-k) / float64(k+1) * p / (1 - p))
	}
	return sum
}

// BinomialQuantile returns the smallest number of successes for which BinomialAtMost exceeds q.
func BinomialQuantile(n int, p, q float64) (hits int) {
	logTerm := float64(n) * math.Log1p(-p)
	for sum := math.Exp(logTerm); sum <= q; sum += math.Exp(logTerm) {
		logTerm += math.Log(float64(n-hits) / float64(hits+1) * p / (1 - p))
		hits++
	}
	return hits
}

// gammaQuantile returns the q-quantile of the gamma distribution with the given mean and variance.
func gammaQuantile(mean, variance, q float64) float64 {
	shape := mean * mean / variance
	beyondAll := shape + 10*math.Sqrt(shape) + 40
	return variance / mean * bisect(0, beyondAll, func(x float64) bool { return gammaAtMost(shape, x) < q })
}

// gammaAtMost evaluates the cumulative distribution function of the gamma distribution with scale
// 1, using a power series.
func gammaAtMost(shape, x float64) (sum float64) {
	logGamma, _ := math.Lgamma(shape + 1)
	term := math.Exp(shape*math.Log(x) - x - logGamma)
	for k := 1.0; term > 1e-16*sum; k++ {
		sum += term
		term *= x / (shape + k)
	}
	return sum
}
