package stats

// HighestShare returns the Clopper-Pearson upper bound on a binomial proportion: the success
// probability at which observing at most hits successes in n trials has probability tail.
func HighestShare(hits, n int, tail float64) float64 {
	if hits == n {
		return 1
	}
	return bisect(0, 1, func(p float64) bool { return BinomialAtMost(hits, n, p) > tail })
}

// LowestShare is like HighestShare, but returns the lower bound. Its cost depends on hits rather
// than n, which matters for rare failures among millions of seeds.
func LowestShare(hits, n int, tail float64) float64 {
	if hits == 0 {
		return 0
	}
	return HighestShare(hits-1, n, 1-tail)
}

// PoissonVariance returns the variance of the mean of values, treating each value's deviation from
// base as a single Poisson event of that weight.
func PoissonVariance(values []float64, base float64) (variance float64) {
	for _, v := range values {
		weight := (v - base) / float64(len(values))
		variance += weight * weight
	}
	return variance
}

// GammaInterval returns the confidence interval for a weighted sum of Poisson counts, using the
// gamma method of Fay and Feuer. The upper bound allows for one additional event of the given
// weight.
func GammaInterval(sum, variance, weight, level float64) (low, high float64) {
	tail := (1 - level) / 2
	if sum > 0 {
		low = gammaQuantile(sum, variance, tail)
	}
	return low, gammaQuantile(sum+weight, variance+weight*weight, 1-tail)
}
