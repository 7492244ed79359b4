// Package stats has the formulas behind the intervals of a study. It works on plain numbers.
package stats

import (
	"math"
	"slices"
)

// Mean is NaN for no numbers.
func Mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// Covariance is that of a sample.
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

// Finite returns the numbers that are neither NaN nor infinite.
func Finite(values []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return !IsFinite(v) })
}

// IsFinite reports whether a number is neither NaN nor infinite.
func IsFinite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// bisect returns the number between two others up to which a condition holds.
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

// StudentT returns the t for which Student's distribution lies between -t and t with a probability.
func StudentT(probability float64, degrees int) float64 {
	angle := bisect(0, math.Pi/2, func(angle float64) bool { return studentWithin(angle, degrees) < probability })
	return math.Sqrt(float64(degrees)) * math.Tan(angle)
}

// studentWithin returns that probability for t = √degrees · tan(angle). For a whole number of degrees of
// freedom it is a finite sum (Abramowitz and Stegun, formulas 26.7.3 and 26.7.4).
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

// BinomialAtMost returns the probability of at most so many hits in n trials, each with the probability p.
func BinomialAtMost(hits, n int, p float64) (sum float64) {
	logTerm := float64(n) * math.Log1p(-p)
	for k := range hits + 1 {
		sum += math.Exp(logTerm)
		logTerm += math.Log(float64(n-k) / float64(k+1) * p / (1 - p))
	}
	return sum
}

// BinomialQuantile returns the least number of hits for which binomialAtMost exceeds q.
func BinomialQuantile(n int, p, q float64) (hits int) {
	logTerm := float64(n) * math.Log1p(-p)
	for sum := math.Exp(logTerm); sum <= q; sum += math.Exp(logTerm) {
		logTerm += math.Log(float64(n-hits) / float64(hits+1) * p / (1 - p))
		hits++
	}
	return hits
}

// gammaQuantile returns a quantile of the gamma distribution with a mean and a variance.
func gammaQuantile(mean, variance, q float64) float64 {
	shape := mean * mean / variance
	beyondAll := shape + 10*math.Sqrt(shape) + 40
	return variance / mean * bisect(0, beyondAll, func(x float64) bool { return gammaAtMost(shape, x) < q })
}

// gammaAtMost is the distribution function of the gamma distribution with the scale 1, as a power series.
func gammaAtMost(shape, x float64) (sum float64) {
	logGamma, _ := math.Lgamma(shape + 1)
	term := math.Exp(shape*math.Log(x) - x - logGamma)
	for k := 1.0; term > 1e-16*sum; k++ {
		sum += term
		term *= x / (shape + k)
	}
	return sum
}
