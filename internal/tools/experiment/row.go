package experiment

import (
	"math"
	"strings"
)

// Row compares a measured value with its published counterpart.
type Row struct {
	Case     string  `json:"case"`
	Metric   string  `json:"metric"`
	Measured float64 `json:"measured"`
	// Published is the value from the source or from a formula, and Tolerance is the maximum
	// allowed difference, in the unit of the metric. Both are nil if there is no published value.
	// Tolerance alone is nil if the value is shown only for reference, or if it is a bound, in
	// which case the metric name ends in "at least" or "at most".
	Published *float64 `json:"published"`
	Tolerance *float64 `json:"tolerance"`
	// OK reports whether the measured value agrees with the published value. It is nil if the row
	// is not checked.
	OK *bool `json:"ok"`
}

// String formats the row as a single line.
func (r Row) String() string { return strings.Join(r.cells(), " | ") }

// measured returns a row that has no published value.
func measured(metric string, value float64) Row { return Row{Metric: metric, Measured: value} }

// shownRow returns a row whose published value is shown for reference but not checked, because the
// source does not describe its setup in enough detail.
func shownRow(metric string, value, published float64) Row {
	return Row{Metric: metric, Measured: value, Published: &published}
}

// absoluteRow returns a row that checks value against published with an absolute tolerance.
func absoluteRow(metric string, value, published, tolerance float64) Row {
	// Allow for floating-point error by treating values that agree to twelve digits as equal.
	ok := math.Abs(value-published) <= tolerance+1e-12*math.Abs(published)
	return Row{Metric: metric, Measured: value, Published: &published, Tolerance: &tolerance, OK: &ok}
}

// relativeRow returns a row whose tolerance is the given fraction of the published value.
func relativeRow(metric string, value, published, fraction float64) Row {
	return absoluteRow(metric, value, published, fraction*math.Abs(published))
}

// exactRow returns a row that requires value to equal published.
func exactRow(metric string, value, published float64) Row {
	return absoluteRow(metric, value, published, 0)
}

// atMost returns a row that checks value against an upper bound, and atLeast does the same for a
// lower bound. The metric name must end in "at most" or "at least" accordingly.
func atMost(metric string, value, bound float64) Row {
	ok := value <= bound
	return Row{Metric: metric, Measured: value, Published: &bound, OK: &ok}
}

func atLeast(metric string, value, bound float64) Row {
	ok := value >= bound
	return Row{Metric: metric, Measured: value, Published: &bound, OK: &ok}
}

// truthRow is like exactRow, but compares booleans, which it reports as 1 and 0.
func truthRow(metric string, holds, published bool) Row {
	return exactRow(metric, number(holds), number(published))
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
