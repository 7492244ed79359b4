// Package digits rounds numbers for figures and reports in a way that does not mislead the reader.
package digits

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Count is a number of significant digits. Digits before the decimal point are never rounded away.
type Count int

// Sentences normally use two significant digits, and tables use three.
const (
	Two   Count = 2
	Three Count = 3
)

// Number is a value shown in a figure.
type Number struct {
	Value        float64
	IsLowerBound bool
}

// Needed returns the number of significant digits with which to show the numbers. It returns Three
// if rounding to two digits would more than double the difference between any pair, as with 24.49
// and 24.51.
func Needed(numbers ...Number) Count {
	rounded := make([]float64, len(numbers))
	for i, n := range numbers {
		rounded[i], _ = strconv.ParseFloat(Two.Text(n.Value, n.IsLowerBound), 64)
		for j, other := range numbers[:i] {
			if math.Abs(rounded[i]-rounded[j]) > 2*math.Abs(n.Value-other.Value) && math.Abs(n.Value) < 100 {
				return Three
			}
		}
	}
	return Two
}

// Text formats value with c significant digits. With two digits, trailing zeros after the decimal
// point are removed.
func (c Count) Text(value float64, isLowerBound bool) string {
	if value == 0 {
		return "0"
	}
	decimals := 0
	if !math.IsNaN(value) && !math.IsInf(value, 0) {
		decimals = min(max(int(c)-1-int(math.Floor(math.Log10(math.Abs(value)))), 0), 9)
	}
	text := Fixed(value, decimals, isLowerBound)
	if c == Two && decimals > 0 {
		return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return text
}

// Fixed formats value with the given number of decimal places. A lower bound is rounded down,
// because rounding up could make it false.
func Fixed(value float64, decimals int, isLowerBound bool) string {
	if isLowerBound {
		const noise = 1e-9 // in floating point, 0.29 * 100 is slightly less than 29
		scale := math.Pow10(decimals)
		value = math.Floor(value*scale+noise) / scale
	}
	return strconv.FormatFloat(value, 'f', decimals, 64)
}

// Milliseconds returns d in milliseconds, including any fraction.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Timestamp formats a point in virtual time for a timeline, such as "1.250 s".
func Timestamp(at time.Duration) string { return strconv.FormatFloat(at.Seconds(), 'f', 3, 64) + " s" }

// Duration formats d with a precision that suits a slide.
func Duration(d time.Duration) string {
	switch milliseconds := d.Seconds() * 1000; {
	case d >= 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d >= 10*time.Millisecond || d%time.Millisecond == 0:
		return fmt.Sprintf("%.0f ms", milliseconds)
	default:
		return fmt.Sprintf("%.1f ms", milliseconds)
	}
}
