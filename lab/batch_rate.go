package lab

import (
	"fmt"
	"math"
	"sort"
)

// Rate is how often something happened in a number of runs, and what that says about all seeds.
type Rate struct {
	Times int `json:"times"`
	Runs  int `json:"runs"`
	// Low and High are the limits of the true rate, with 95 % confidence.
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

// RateOf estimates a rate with the interval of Wilson, "Probable Inference, the Law of Succession, and
// Statistical Inference" (1927). It also works if something never happened, or always.
func RateOf(times, runs int) Rate {
	const z = 1.96 // standard deviations that contain 95 % of a normal distribution
	if runs == 0 {
		return Rate{High: 1}
	}
	n, p := float64(runs), float64(times)/float64(runs)
	middle, half := p+z*z/(2*n), z*math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	r := Rate{Times: times, Runs: runs, Low: (middle - half) / (1 + z*z/n), High: (middle + half) / (1 + z*z/n)}
	if times == 0 {
		r.Low = 0 // not a rounding error of it
	}
	if times == runs {
		r.High = 1
	}
	return r
}

// String returns the limits in percent.
func (r Rate) String() string {
	if r.Low == 0 {
		return fmt.Sprintf("below %s %%", percent(r.High))
	}
	return fmt.Sprintf("%s to %s %%", percent(r.Low), percent(r.High))
}

// percent has two significant digits.
func percent(rate float64) string {
	value := rate * 100
	if value == 0 {
		return "0"
	}
	digits := max(0, 1-int(math.Floor(math.Log10(value))))
	return fmt.Sprintf("%.*f", digits, value)
}

// fixedConfidence is how sure one has to be to call a failure fixed.
const fixedConfidence = 0.95

// Fixed returns how sure one can be that a failure with this rate no longer happens, after this number of seeds
// without it, and how many more such seeds are needed for 95 %. All rates are equally likely beforehand.
func (r Rate) Fixed(clean int) (confidence float64, more int) {
	return r.surprise(clean), max(0, r.CleanFor(fixedConfidence)-clean)
}

// CleanFor returns how many seeds without the failure are needed to be this sure that it no longer happens.
func (r Rate) CleanFor(confidence float64) int {
	return sort.Search(math.MaxInt32, func(n int) bool { return r.surprise(n) >= confidence })
}

// surprise is the probability that a failure with this rate would have shown in n seeds.
func (r Rate) surprise(n int) float64 {
	// The chance of n clean runs after Times failures in Runs is B(Times+1, Runs-Times+1+n) /
	// B(Times+1, Runs-Times+1), where B is the beta function.
	ok := float64(r.Runs - r.Times)
	return 1 - math.Exp(lgamma(ok+1+float64(n))-lgamma(ok+1)+lgamma(float64(r.Runs)+2)-lgamma(float64(r.Runs+n)+2))
}

func lgamma(x float64) float64 {
	value, _ := math.Lgamma(x) // positive arguments have positive results
	return value
}
