package stats

// HighestShare returns the probability of a hit with which so few hits in n trials have the probability tail.
func HighestShare(hits, n int, tail float64) float64 {
	if hits == n {
		return 1
	}
	return bisect(0, 1, func(p float64) bool { return BinomialAtMost(hits, n, p) > tail })
}

// PoissonVariance returns that of a mean, if each number that differs from a base is one event of that size.
func PoissonVariance(values []float64, base float64) (variance float64) {
	for _, v := range values {
		weight := (v - base) / float64(len(values))
		variance += weight * weight
	}
	return variance
}

// GammaInterval returns the interval of a sum of events. Its upper end allows for one more event of a weight.
func GammaInterval(sum, variance, weight, level float64) (low, high float64) {
	tail := (1 - level) / 2
	if sum > 0 {
		low = gammaQuantile(sum, variance, tail)
	}
	return low, gammaQuantile(sum+weight, variance+weight*weight, 1-tail)
}
