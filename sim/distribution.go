package sim

import (
	"fmt"
	"math"
	"time"
)

// Distribution is a probability distribution over durations, used for network latency, sync times
// and CPU costs. Samples range from zero to one year, and the zero value always yields zero.
// Distributions can be compared with ==.
type Distribution struct {
	body  form
	tail  form    // second component of a mixture
	share float64 // probability of sampling from tail; zero unless this is a mixture
}

// form is a simple distribution, as opposed to a mixture.
type form struct {
	shape shape
	a, b  float64 // parameters, in the order of the constructor's arguments; durations are in nanoseconds
}

type shape uint8

const (
	constant shape = iota
	uniform
	normal
	logNormal
	exponential
	pareto
)

func simple(shape shape, a, b float64) Distribution {
	return Distribution{body: form{shape, a, b}}
}

// Constant returns a distribution that always yields d.
func Constant(d time.Duration) Distribution { return simple(constant, float64(d), 0) }

// Uniform returns a uniform distribution between low and high.
func Uniform(low, high time.Duration) Distribution {
	return simple(uniform, float64(low), float64(high))
}

// Normal returns a normal distribution with the given mean and standard deviation. Negative samples
// are clamped to zero.
func Normal(mean, deviation time.Duration) Distribution {
	return simple(normal, float64(mean), float64(deviation))
}

// LogNormal returns a log-normal distribution with the given median. Sigma is the standard
// deviation of the logarithm. This distribution is usually a good model of round-trip times within
// a data centre.
func LogNormal(median time.Duration, sigma float64) Distribution {
	return simple(logNormal, float64(median), sigma)
}

// Exponential returns an exponential distribution with the given mean.
func Exponential(mean time.Duration) Distribution {
	return simple(exponential, float64(mean), 0)
}

// Pareto returns a Pareto distribution with the given minimum and shape parameter alpha. A smaller
// alpha produces a heavier tail, and the mean is infinite if alpha ≤ 1.
func Pareto(minimum time.Duration, alpha float64) Distribution {
	return simple(pareto, float64(minimum), alpha)
}

// Mixture returns a distribution that samples from tail with probability share, and from body
// otherwise. For example, it can model a network in which one message in a thousand is a hundred
// times slower than the rest. Mixture panics if body or tail is itself a mixture.
func Mixture(body Distribution, share float64, tail Distribution) Distribution {
	if body.share != 0 || tail.share != 0 {
		panic("sim: mixtures cannot be nested")
	}
	if share == 0 {
		return body
	}
	return Distribution{body: body.body, tail: tail.body, share: share}
}

// isZero reports whether d is the zero Distribution, which always yields zero.
func (d *Distribution) isZero() bool { return d.body == (form{}) && d.share == 0 }

// sample returns a random duration. A mixture first samples its body, and then decides whether to
// replace the result with a sample from its tail. As long as each sample uses a separate stream,
// adding a tail therefore leaves the other samples unchanged.
func (d *Distribution) sample(s *stream) time.Duration {
	if d.body.shape == uniform && d.share == 0 { // fast path for the most common latency distribution
		return bounded(d.body.a + float64((d.body.b-d.body.a)*s.float()))
	}
	sample := d.body.sample(s)
	if d.share > 0 && s.chance(d.share) {
		return d.tail.sample(s)
	}
	return sample
}

// sample returns a random duration. It consumes two random numbers for normal and log-normal
// distributions, none for constants, and one otherwise. The float64 conversions prevent the
// compiler from emitting fused multiply-add instructions, which would round differently on some
// processors.
func (f *form) sample(s *stream) time.Duration {
	switch f.shape {
	case constant:
		return bounded(f.a)
	case uniform:
		return bounded(f.a + float64((f.b-f.a)*s.float()))
	case normal:
		return bounded(max(0, f.a+float64(f.b*s.normal())))
	case logNormal:
		return bounded(f.a * exp(f.b*s.normal()))
	case exponential:
		return bounded(-f.a * log(1-s.float()))
	default:
		return bounded(f.a * reciprocalPower(1-s.float(), 1/f.b))
	}
}

// Typical returns the distribution's median and 99th percentile, which are useful for choosing
// timeouts. For a mixture, each value is estimated from the component that dominates at that
// percentile.
func (d Distribution) Typical() (median, p99 time.Duration) {
	median, p99 = d.body.typical()
	tailMedian, tailP99 := d.tail.typical()
	if d.share > 0.5 {
		median = tailMedian
	}
	if d.share > 0.01 {
		p99 = max(p99, tailP99)
	}
	return median, p99
}

func (f form) typical() (median, p99 time.Duration) {
	const z = 2.326 // the 99th percentile of the standard normal distribution
	switch f.shape {
	case constant:
		return bounded(f.a), bounded(f.a)
	case uniform:
		return bounded((f.a + f.b) / 2), bounded(f.a + float64(0.99*(f.b-f.a)))
	case normal:
		return bounded(f.a), bounded(f.a + float64(z*f.b))
	case logNormal:
		return bounded(f.a), bounded(f.a * exp(z*f.b))
	case exponential:
		return bounded(f.a * math.Ln2), bounded(f.a * 2 * math.Ln10)
	default:
		return bounded(f.a * reciprocalPower(0.5, 1/f.b)), bounded(f.a * reciprocalPower(0.01, 1/f.b))
	}
}

// bounded converts nanoseconds to a duration, capped at one year. Without the cap, samples from a
// heavy tail or sums of large samples could overflow.
func bounded(nanoseconds float64) time.Duration {
	const year = 365 * 24 * float64(time.Hour)
	if nanoseconds < year {
		return time.Duration(nanoseconds)
	}
	return time.Duration(year)
}

// normal returns a sample from the standard normal distribution (Box & Muller, 1958).
func (s *stream) normal() float64 {
	radius := math.Sqrt(-2 * log(1-s.float()))
	return radius * cos(2*math.Pi*s.float())
}

// Validate returns an error if a parameter is invalid.
func (d Distribution) Validate() error {
	if err := allValid(d.body.validate(), d.tail.validate()); err != nil {
		return err
	}
	return probability("tail probability", d.share)
}

func (f form) validate() error {
	switch {
	case !(f.a >= 0 && f.b >= 0) || math.IsInf(f.b, 1):
		return fmt.Errorf("%v: parameters must be finite and non-negative", f)
	case f.shape == uniform && f.b < f.a:
		return fmt.Errorf("%v: the upper bound is less than the lower bound", f)
	case f.shape == pareto && (f.a == 0 || f.b == 0):
		return fmt.Errorf("%v: minimum and alpha must be positive", f)
	}
	return nil
}
