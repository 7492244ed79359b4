package experiment

import (
	"math"
	"strings"
)

// Row is a measured number with the published one. Later releases may add fields, but never rename
// them.
type Row struct {
	Case     string  `json:"case"`
	Metric   string  `json:"metric"`
	Measured float64 `json:"measured"`
	// Published is the source's number, or the value of a formula. Tolerance is the allowed
	// difference, in the unit of the metric. Both are nil if there is nothing to compare with. If
	// the source gives a bound, there is no tolerance, and the name of the metric says which kind
	// of bound it is.
	Published *float64 `json:"published"`
	Tolerance *float64 `json:"tolerance"`
	// OK reports whether the measured number agrees with the source. It is nil if the source has no
	// number to compare with.
	OK *bool `json:"ok"`
}

// String shows the row on one line.
func (r Row) String() string { return strings.Join(r.cells(), " | ") }

// measured returns a row without a published number.
func measured(metric string, value float64) Row { return Row{Metric: metric, Measured: value} }

// shownRow returns a row with a published number that is only shown, because the source doesn't
// describe its setup well enough.
func shownRow(metric string, value, published float64) Row {
	return Row{Metric: metric, Measured: value, Published: &published}
}

// absoluteRow compares a number with a published one, with an absolute tolerance.
func absoluteRow(metric string, value, published, tolerance float64) Row {
	// Allow for rounding errors: exact means equal to twelve digits.
	ok := math.Abs(value-published) <= tolerance+1e-12*math.Abs(published)
	return Row{Metric: metric, Measured: value, Published: &published, Tolerance: &tolerance, OK: &ok}
}

// relativeRow compares a number with a published one, with a relative tolerance.
func relativeRow(metric string, value, published, fraction float64) Row {
	return absoluteRow(metric, value, published, fraction*math.Abs(published))
}

// exactRow compares a number with a published one, without a tolerance.
func exactRow(metric string, value, published float64) Row {
	return absoluteRow(metric, value, published, 0)
}

// atMost and atLeast compare a number with a bound. The name of the metric must say so.
func atMost(metric string, value, bound float64) Row {
	ok := value <= bound
	return Row{Metric: metric, Measured: value, Published: &bound, OK: &ok}
}

func atLeast(metric string, value, bound float64) Row {
	ok := value >= bound
	return Row{Metric: metric, Measured: value, Published: &bound, OK: &ok}
}

// truthRow compares a statement with the source. True is 1 and false is 0.
func truthRow(metric string, holds, published bool) Row {
	return exactRow(metric, number(holds), number(published))
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
