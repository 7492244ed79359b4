package comparison

import (
	"math"
	"slices"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// Table holds the measurements of one built-in comparison. Its methods identify a measurement by
// the name of the case, the name of the metric, and the protocol's index in Protocols.
type Table struct {
	Aspect    Aspect
	Protocols []string // display names of the two protocols

	plain     bool // see Options.Plain
	values    map[cell][]float64
	protocols []lab.Protocol
	clusters  []lab.Scenario // configurations of the first trials, for the figures' footers
	seed      func(which string, trial int) uint64
	pictures  []Picture // cached result of Pictures
}

// cell identifies the results for one case, metric and protocol.
type cell struct {
	which    string // name of the case
	metric   string
	protocol int
}

// Values returns the result of each trial for the given case, metric and protocol, in trial order.
// NaN means that the event being measured did not occur in that trial. Values returns nil if no
// trial measured the metric.
func (t *Table) Values(which, metric string, protocol int) []float64 {
	return t.values[cell{which, metric, protocol}]
}

// Sorted is like [Table.Values], but omits NaNs and sorts the results in ascending order.
func (t *Table) Sorted(which, metric string, protocol int) []float64 {
	sorted := slices.DeleteFunc(slices.Clone(t.Values(which, metric, protocol)), math.IsNaN)
	slices.Sort(sorted)
	return sorted
}

// Mean returns the mean of [Table.Values], ignoring NaNs, or the median if [Metric.Median] is set.
// It returns NaN if there are no results.
func (t *Table) Mean(which, metric string, protocol int) float64 {
	if t.Aspect.median(metric) {
		return quantile(t.Sorted(which, metric, protocol), 0.5)
	}
	sum, count := 0.0, 0
	for _, v := range t.Values(which, metric, protocol) {
		if !math.IsNaN(v) {
			sum += v
			count++
		}
	}
	return sum / float64(count)
}

// estimate returns the mean of the results with its confidence interval. All values are NaN if the
// metric is summarised by its median, or if there are fewer than two results.
func (t *Table) estimate(which, metric string, protocol int) study.Estimate {
	if t.Aspect.median(metric) {
		return study.MeanOf(nil)
	}
	if slices.Contains(t.Aspect.counts, metric) {
		return study.CountOf(t.Values(which, metric, protocol))
	}
	return study.MeanOf(t.Values(which, metric, protocol))
}

// variance returns the squared standard error of the value that Mean returns.
func (t *Table) variance(which, metric string, protocol int) float64 {
	values := t.Sorted(which, metric, protocol)
	if len(values) < 2 {
		return 0
	}
	n := float64(len(values))
	if t.Aspect.median(metric) {
		// Approximate the variance of the median by assuming a normal distribution with the same
		// interquartile range.
		deviation := (quantile(values, 0.75) - quantile(values, 0.25)) / 1.349
		return 1.571 * deviation * deviation / n
	}
	mean, sum := t.Mean(which, metric, protocol), 0.0
	for _, v := range values {
		sum += (v - mean) * (v - mean)
	}
	return sum / (n - 1) / n
}

// put records the results of a trial.
func (t *Table) put(which string, protocol, trial, trials int, measured numbers) {
	for name, v := range measured {
		if !t.Aspect.measures(name) {
			continue // a benchmark may measure metrics that this comparison does not report
		}
		at := cell{which, name, protocol}
		if t.values[at] == nil {
			t.values[at] = slices.Repeat([]float64{math.NaN()}, trials)
		}
		t.values[at][trial] = v
	}
}

// Row summarises the trials for one case, metric and protocol.
type Row struct {
	Case     string
	Metric   string // name and unit, as returned by [Metric.String]
	Protocol string
	Measured float64 // mean of the trials, or their median if [Metric.Median] is set
	// Uncertainty is the standard error of Measured.
	Uncertainty float64
	Trials      int // number of trials that produced a result
	// Low and High are the bounds of the approximate 95% confidence interval of the mean. They are NaN
	// for a median, or if there are fewer than two trials.
	Low, High float64
}

// Rows returns one row for each combination of case, metric and protocol that has at least one
// result.
func (t *Table) Rows() (rows []Row) {
	for _, which := range t.Aspect.Cases {
		for _, m := range t.Aspect.Metrics {
			for i, p := range t.Protocols {
				trials := len(t.Sorted(which, m.Name, i))
				if trials == 0 {
					continue
				}
				e := t.estimate(which, m.Name, i)
				rows = append(rows, Row{
					Case: which, Metric: m.String(), Protocol: p, Trials: trials,
					Measured: t.Mean(which, m.Name, i), Uncertainty: math.Sqrt(t.variance(which, m.Name, i)),
					Low: e.Low, High: e.High,
				})
			}
		}
	}
	return rows
}
