package lab

import (
	"fmt"
	"math"
	"sort"
)

// Rate records that an event occurred in Times out of Runs runs, and estimates its true rate over
// all seeds.
type Rate struct {
	Times int `json:"times"`
	Runs  int `json:"runs"`
	// Low and High are the bounds of the 95% confidence interval for the true rate.
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

// RateOf estimates a rate using the Wilson score interval (Wilson, "Probable Inference, the Law of
// Succession, and Statistical Inference", 1927), which remains valid if the event occurred in none
// or all of the runs.
func RateOf(times, runs int) Rate {
	const z = 1.96 // z-score for a two-sided 95% interval
	if runs == 0 {
		return Rate{High: 1}
	}
	n, p := float64(runs), float64(times)/float64(runs)
	middle, half := p+z*z/(2*n), z*math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	r := Rate{Times: times, Runs: runs, Low: (middle - half) / (1 + z*z/n), High: (middle + half) / (1 + z*z/n)}
	if times == 0 {
		r.Low = 0 // avoid rounding errors
	}
	if times == runs {
		r.High = 1
	}
	return r
}

// String returns the confidence interval as percentages.
func (r Rate) String() string {
	if r.Low == 0 {
		return fmt.Sprintf("below %s %%", percent(r.High))
	}
	return fmt.Sprintf("%s to %s %%", percent(r.Low), percent(r.High))
}

// percent formats a rate as a percentage with at least two significant digits.
func percent(rate float64) string {
	value := rate * 100
	if value == 0 {
		return "0"
	}
	digits := max(0, 1-int(math.Floor(math.Log10(value))))
	return fmt.Sprintf("%.*f", digits, value)
}

// fixedConfidence is the confidence required to declare a failure fixed.
const fixedConfidence = 0.95

// Fixed returns the confidence that a failure with this rate has been fixed, given that clean seeds
// have since passed. It also returns how many more passing seeds are needed to reach 95%
// confidence. The calculation assumes a uniform prior for the rate.
func (r Rate) Fixed(clean int) (confidence float64, more int) {
	return r.surprise(clean), max(0, r.CleanFor(fixedConfidence)-clean)
}

// CleanFor returns the number of passing seeds needed to conclude, with the given confidence, that
// the failure is fixed.
func (r Rate) CleanFor(confidence float64) int {
	return sort.Search(math.MaxInt32, func(n int) bool { return r.surprise(n) >= confidence })
}

// surprise returns the probability that a failure with this rate would occur at least once in n
// seeds.
func (r Rate) surprise(n int) float64 {
	// The chance of n clean runs after Times failures in Runs is B(Times+1, Runs-Times+1+n) /
	// B(Times+1, Runs-Times+1), where B is the beta function.
	ok := float64(r.Runs - r.Times)
	return 1 - math.Exp(lgamma(ok+1+float64(n))-lgamma(ok+1)+lgamma(float64(r.Runs)+2)-lgamma(float64(r.Runs+n)+2))
}

func lgamma(x float64) float64 {
	value, _ := math.Lgamma(x) // the sign is always positive for positive x
	return value
}
