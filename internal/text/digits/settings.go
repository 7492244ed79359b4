package digits

import (
	"fmt"
	"strconv"
	"time"
)

// The functions in this file format values that the user chose, so unlike measurements, the values
// keep their precision.

// ExactDuration formats d with up to six significant digits, as in "250 µs" or "90 s".
func ExactDuration(d time.Duration) string {
	unit, size := "s", time.Second
	switch magnitude := d.Abs(); {
	case d == 0:
	case magnitude < time.Microsecond:
		unit, size = "ns", time.Nanosecond
	case magnitude < time.Millisecond:
		unit, size = "µs", time.Microsecond
	case magnitude < time.Second:
		unit, size = "ms", time.Millisecond
	}
	return fmt.Sprintf("%.6g %s", float64(d)/float64(size), unit)
}

// Percent formats a fraction with up to six significant digits, as in "99.99%".
func Percent(fraction float64) string { return fmt.Sprintf("%.6g%%", 100*fraction) }

// BandwidthUnit returns the largest decimal unit that does not exceed a bandwidth, and its size in
// bytes per second.
func BandwidthUnit(bytesPerSecond float64) (unit string, size float64) {
	unit, size = "bytes/s", 1
	for _, larger := range []string{"kB/s", "MB/s", "GB/s"} {
		if bytesPerSecond >= 1000*size {
			unit, size = larger, 1000*size
		}
	}
	return unit, size
}

// Bandwidth formats a bandwidth, as in "1.5 MB/s".
func Bandwidth(bytesPerSecond float64) string {
	unit, size := BandwidthUnit(bytesPerSecond)
	return strconv.FormatFloat(bytesPerSecond/size, 'f', -1, 64) + " " + unit
}
