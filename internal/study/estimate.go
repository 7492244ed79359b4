package study

import (
	"math"
	"sort"

	"quorumlab/internal/study/stats"
	"quorumlab/internal/text/latency"
)

// Estimate is a measured value with its 95 % confidence interval. All three numbers are NaN if the runs
// don't give one, for example if too few operations lie beyond a percentile.
type Estimate struct {
	Value, Low, High float64
	// AtLeast means that the true value is higher, because the runs have ended before what is measured.
	AtLeast bool
	// Overloaded means that the backlog was still growing when the runs ended. A mean is infinite then.
	Overloaded bool

	boundText  string // how a lower bound was printed before WithoutUpperLimit
	missing    string // why the numbers are NaN
	unsettled  bool   // the runs are too short for the backlog to reach its steady state
	discarded  bool   // some run has no times, because its queue has discarded the messages
	recovering bool   // they end while the backlog of a fault shrinks

	// bounds returns the interval for a level of confidence.
	bounds func(level float64) (low, high float64)
	// quantileAt returns the value of a quantile whose rank is off by some standard errors. It is nil for a mean.
	quantileAt func(errors float64) float64
	// bySeed has a number for each seed that rises with its effect on the value. Protocols get the same
	// faults from the same seed, so these numbers are correlated, which makes their difference more certain.
	bySeed []float64
	// standardError is in the unit of bySeed. It may be larger than what those numbers show.
	standardError float64
	// partial means that some seeds gave no number.
	partial bool
}

// WithoutUpperLimit makes the value of a lower bound infinite, so that it exceeds every limit. Low and the
// text stay.
func WithoutUpperLimit(e Estimate) Estimate {
	if e.AtLeast {
		e.boundText = valueText(e)
		e.Value = math.Inf(1)
	}
	return e
}

// confidence is that of each interval, and of all verdicts of a study together.
const confidence = 0.95

func noEstimate() Estimate { return missingEstimate(tooLittleData) }

// lacksData reports whether some runs, or all, have given no number.
func (e Estimate) lacksData() bool { return e.partial || e.missing == tooLittleData }

func missingEstimate(why string) Estimate {
	return Estimate{Value: math.NaN(), Low: math.NaN(), High: math.NaN(), missing: why}
}

// MeanOf estimates a mean from one number for each seed. Numbers that are not finite are left out.
func MeanOf(bySeed []float64) Estimate { return meanOfEvents(bySeed, 0) }

// CountOf is MeanOf for numbers of events.
func CountOf(bySeed []float64) Estimate { return meanOfEvents(bySeed, 1).between(0, math.Inf(1)) }

// studentMean estimates a mean with Student's t.
func studentMean(bySeed []float64) Estimate {
	values := stats.Finite(bySeed)
	if len(values) < 2 {
		return noEstimate()
	}
	value, standardError := stats.Mean(values), stats.StandardError(values)
	e := Estimate{Value: value, bySeed: values, standardError: standardError, partial: len(values) < len(bySeed)}
	e.bounds = func(level float64) (low, high float64) {
		halfWidth := stats.StudentT(level, len(values)-1) * standardError
		return value - halfWidth, value + halfWidth
	}
	return e.withInterval()
}

// between limits the interval to the values that are possible.
func (e Estimate) between(low, high float64) Estimate {
	e.Low = max(e.Low, low)
	e.High = min(e.High, high)
	return e
}

// quantileOf estimates a quantile of the latencies of all seeds together.
//
// Operations of one run are not independent: one outage delays many. So the interval comes from how much
// the share of operations above the quantile differs between seeds (Woodruff, "Confidence Intervals for
// Medians and Other Position Measures", 1952).
func quantileOf(bySeed []latencies, q float64) Estimate {
	return distributionOfOperations(bySeed).quantileOfOperations(q)
}

func (d distribution) quantileOfOperations(q float64) Estimate {
	all, bySeed := d.sorted, d.bySeed
	count := float64(len(all))
	if len(bySeed) < 2 || !latency.Enough(len(all), q) {
		return noEstimate()
	}
	value := latency.Quantile(all, q)

	// If many operations take exactly this time, the uncertainty may be on either side of them.
	above := tailResiduals(bySeed, math.Nextafter(value, math.Inf(1)))
	notBelow := tailResiduals(bySeed, value)
	// A few seeds may agree by chance. Independent operations would still vary by this much.
	independent := math.Sqrt(q * (1 - q) / count)
	standardError := max(stats.StandardError(above), stats.StandardError(notBelow), independent)

	e := Estimate{Value: value, AtLeast: value >= d.exactBelow, bySeed: above, standardError: standardError}
	e.quantileAt = func(errors float64) float64 { return latency.Quantile(all, q+errors*standardError) }
	e.bounds = func(level float64) (low, high float64) {
		errors := stats.StudentT(level, len(bySeed)-1)
		return e.quantileAt(-errors), e.quantileAt(errors)
	}
	return e.withInterval()
}

// tailResiduals returns by how much each seed raises the share of latencies from a value on. The standard
// error of these numbers is that of the share, also if the seeds have different numbers of operations.
func tailResiduals(bySeed []latencies, value float64) []float64 {
	var counts, sizes []float64
	for _, l := range bySeed {
		counts = append(counts, float64(len(l.sorted)-sort.SearchFloat64s(l.sorted, value)))
		sizes = append(sizes, float64(len(l.sorted)))
	}
	meanSize := stats.Mean(sizes)
	share := stats.Mean(counts) / meanSize
	var residuals []float64
	for i := range counts {
		residuals = append(residuals, (counts[i]-share*sizes[i])/meanSize)
	}
	return residuals
}

func (e Estimate) withInterval() Estimate {
	e.Low, e.High = e.bounds(confidence)
	return e
}

// correlation returns that of the errors of two estimates, or zero if one of them has no error.
func correlation(a, b Estimate) float64 {
	if a.standardError == 0 || b.standardError == 0 {
		return 0
	}
	return stats.Covariance(a.bySeed, b.bySeed) / float64(len(a.bySeed)) / (a.standardError * b.standardError)
}

// Verdict says how two protocols compare in one measure.
type Verdict string

// The verdicts.
const (
	Alike     Verdict = "alike"     // the interval of the difference lies within the margin
	Different Verdict = "different" // it doesn't, and it doesn't contain zero
	Undecided Verdict = "undecided" // neither; more seeds may decide
)

// Difference is the second of two estimates minus the first.
type Difference struct {
	Value, Low, High float64
	Verdict          Verdict

	// noEvents means that both values are zero, so that no number of seeds brings them within a share of each other.
	noEvents bool
}

// isCertain reports whether the interval excludes zero.
func (d Difference) isCertain() bool { return d.Low > 0 || d.High < 0 }

// needsSeeds reports whether the verdict is undecided only because the interval is too wide.
func (d Difference) needsSeeds() bool {
	return d.Verdict == Undecided && !d.noEvents && !math.IsInf(d.High-d.Low, 0) && !math.IsNaN(d.Low)
}

// Compare compares two estimates from the same seeds. The margin is the largest difference that counts as
// alike. The verdict is one of a number of comparisons, all of which must be right together with 95 %
// confidence (Bonferroni's correction).
func Compare(a, b Estimate, margin float64, comparisons int) Difference {
	d := Difference{Value: b.Value - a.Value, Low: math.NaN(), High: math.NaN(), Verdict: Undecided}
	if math.IsNaN(d.Value) || a.partial || b.partial || len(a.bySeed) != len(b.bySeed) || len(a.bySeed) < FewestSeeds {
		return d
	}
	d.noEvents = a.Value == 0 && b.Value == 0 && margin == 0
	level := 1 - (1-confidence)/float64(comparisons)
	if a.quantileAt != nil && b.quantileAt != nil {
		d.Low, d.High = intervalOfQuantiles(a, b, level)
	} else {
		d.Low, d.High = intervalOfMeans(a, b, level)
	}
	// Without this, rounding alone could make a certain difference of two equal numbers.
	rounding := 1e-6 * max(math.Abs(a.Value), math.Abs(b.Value))
	d.Low -= rounding
	d.High += rounding
	if a.AtLeast {
		d.Low = math.Inf(-1)
	}
	if b.AtLeast {
		d.High = math.Inf(1)
	}
	switch {
	case d.Low >= -margin && d.High <= margin:
		d.Verdict = Alike
	case d.isCertain():
		d.Verdict = Different
	}
	return d
}

// intervalOfMeans returns that of b - a. It is put together from those of the two estimates, which need not be
// symmetric (Zou and Donner, "Construction of confidence limits about effect measures", 2008). If they are, it is
// that of the paired t-test.
func intervalOfMeans(a, b Estimate, level float64) (low, high float64) {
	lowA, highA := a.bounds(level)
	lowB, highB := b.bounds(level)
	r := correlation(a, b)
	combined := func(x, y float64) float64 { return math.Sqrt(max(0, x*x+y*y-2*r*x*y)) }
	difference := b.Value - a.Value
	return difference - combined(b.Value-lowB, highA-a.Value), difference + combined(highB-b.Value, a.Value-lowA)
}

// intervalOfQuantiles returns that of b - a. A distribution may have a cliff, where a slightly higher rank has a
// tenfold value. So only the errors of the two ranks are taken to be normal, and this follows the ellipse of those.
func intervalOfQuantiles(a, b Estimate, level float64) (low, high float64) {
	const steps = 120
	errors := stats.StudentT(level, len(a.bySeed)-1)
	phase := math.Acos(min(max(correlation(a, b), -1), 1))
	low = b.Value - a.Value
	high = low
	for step := range steps {
		angle := 2 * math.Pi * float64(step) / steps
		difference := b.quantileAt(errors*math.Cos(angle+phase)) - a.quantileAt(errors*math.Cos(angle))
		low = min(low, difference)
		high = max(high, difference)
	}
	// The correlation was measured at the two values, and need not hold on the other side of a cliff.
	contains := func(e Estimate, value float64) bool {
		return e.quantileAt(-errors) <= value && value <= e.quantileAt(errors)
	}
	if contains(a, b.Value) || contains(b, a.Value) {
		return min(low, 0), max(high, 0)
	}
	return low, high
}
