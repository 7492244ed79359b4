package options

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// ReadFraction parses a fraction written as "0.05" or "5%". It returns the fraction in canonical
// decimal form, and its value as a percentage.
func ReadFraction(text string) (spelled string, percent float64, err error) {
	digits, inPercent := strings.CutSuffix(text, "%")
	fraction, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if inPercent {
		fraction /= 100
	}
	if err != nil || !(fraction >= 0 && fraction <= 1) {
		return "", 0, fmt.Errorf("invalid value %.40q; want a fraction between 0 and 1, or a percentage such as 5%%", text)
	}
	const parts = 1e12 // round away floating-point error, so that 0.07 and 7% are equal
	count := math.Round(math.Abs(fraction) * parts)
	return strconv.FormatFloat(count/parts, 'f', -1, 64), count / (parts / 100), nil
}

// ReadSwitch parses "on", "off", "true" or "false", ignoring case.
func ReadSwitch(text string) (on bool, err error) {
	switch strings.ToLower(text) {
	case "on", "true":
		return true, nil
	case "off", "false":
		return false, nil
	}
	return false, fmt.Errorf("invalid value %.40q; want on or off", text)
}
