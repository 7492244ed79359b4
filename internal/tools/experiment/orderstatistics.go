package experiment

import "math"

// orderStatistic is the k-th smallest of n independent random variables that share the cumulative
// distribution function cdf.
type orderStatistic struct {
	k, n int
	cdf  func(t float64) float64
}

// probability returns the probability that the order statistic is at most t, which is the
// probability that at least k of the n variables are at most t.
func (o orderStatistic) probability(t float64) float64 { return binomialTail(o.n, o.cdf(t), o.k) }

// quantile returns the p-quantile of the order statistic, found by bisection.
func (o orderStatistic) quantile(p float64) float64 {
	low, high := 0.0, 1.0
	for o.probability(high) < p {
		high *= 2
	}
	for range 60 {
		if middle := (low + high) / 2; o.probability(middle) < p {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// mean returns the expected value of the order statistic by integrating its survival function, up
// to the point where that function falls below 10⁻¹². Each integration interval is twice as long as
// the previous one, to cope with long tails.
func (o orderStatistic) mean() float64 {
	end := o.quantile(1 - 1e-12)
	sum, from, to := 0.0, 0.0, o.quantile(0.5)/2
	for from < end {
		to = min(to, end)
		sum += o.integrate(from, to)
		from, to = to, 2*to
	}
	return sum
}

// integrate integrates the survival function over [from, to] using Simpson's rule.
func (o orderStatistic) integrate(from, to float64) float64 {
	const steps = 2000
	h := (to - from) / steps
	sum := 0.0
	for i := range steps + 1 {
		weight := 2.0
		switch {
		case i == 0 || i == steps:
			weight = 1
		case i%2 == 1:
			weight = 4
		}
		sum += weight * (1 - o.probability(from+float64(i)*h))
	}
	return sum * h / 3
}

// The following CDFs are normalised: the exponential distribution has mean 1, and the uniform
// distribution ranges from 0 to 1.
func exponentialCDF(t float64) float64 { return 1 - math.Exp(-max(t, 0)) }

func uniformCDF(t float64) float64 { return min(max(t, 0), 1) }

// scaled returns cdf stretched by width and shifted by shift. If width is zero, the result is the
// CDF of the constant shift.
func scaled(cdf func(t float64) float64, shift, width float64) func(t float64) float64 {
	return func(t float64) float64 {
		if width == 0 {
			return number(t >= shift)
		}
		return cdf((t - shift) / width)
	}
}

// erlangCDF returns the CDF of the sum of k independent exponential variables with mean 1.
func erlangCDF(k int) func(t float64) float64 {
	return func(t float64) float64 {
		t = max(t, 0)
		term, sum := 1.0, 0.0
		for i := range k {
			sum += term
			term *= t / float64(i+1)
		}
		return 1 - sum*math.Exp(-t)
	}
}

// triangleCDF is the CDF of the sum of two independent variables that are uniform on [0, 1].
func triangleCDF(t float64) float64 {
	t = min(max(t, 0), 2)
	if t <= 1 {
		return t * t / 2
	}
	return 1 - (2-t)*(2-t)/2
}

// paretoCDF returns the CDF of the Pareto distribution with minimum 1 and shape alpha.
func paretoCDF(alpha float64) func(t float64) float64 {
	return func(t float64) float64 { return 1 - math.Pow(max(t, 1), -alpha) }
}

// logNormalCDF returns the CDF of the log-normal distribution with median 1 and shape sigma.
func logNormalCDF(sigma float64) func(t float64) float64 {
	return func(t float64) float64 {
		if t <= 0 {
			return 0
		}
		return math.Erfc(-math.Log(t)/(sigma*math.Sqrt2)) / 2
	}
}
