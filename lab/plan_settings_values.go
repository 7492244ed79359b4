package lab

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/lab/internal/options"
	"quorumlab/sim"
)

// settingValue is a value of a Setting. Its kind decides which of the later fields it uses.
type settingValue struct {
	text   string  // in the one spelling that links and files have
	number float64 // in the unit of the setting, or NaN

	duration     time.Duration
	distribution sim.Distribution
	on           bool
	faults       sim.Schedule
	regions      sim.Regions
}

// valueKind reads the values of a setting.
type valueKind func(text string) (settingValue, error)

// wholeNumber reads a count.
func wholeNumber(low, high int) valueKind {
	return func(text string) (settingValue, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < low || n > high {
			return settingValue{}, fmt.Errorf("%.40q does not fit; want a whole number from %d to %d", text, low, high)
		}
		return settingValue{text: strconv.Itoa(n), number: float64(n)}, nil
	}
}

// perSecond reads a rate, such as 50 or 50/s.
func perSecond(low, high float64) valueKind {
	return func(text string) (settingValue, error) {
		rate, err := strconv.ParseFloat(strings.TrimSuffix(text, "/s"), 64)
		if err != nil || !(rate >= low && rate <= high) {
			return settingValue{}, fmt.Errorf("%.40q does not fit; want a number from %v to %v", text, low, high)
		}
		return settingValue{text: strconv.FormatFloat(rate, 'f', -1, 64), number: rate}, nil
	}
}

// fraction reads 0.05 or 5%. The number is in percent, and the text has no percent sign, which has
// another meaning in addresses.
func fraction(text string) (settingValue, error) {
	spelled, percent, err := options.ReadFraction(text)
	return settingValue{text: spelled, number: percent}, err
}

// timeSpan reads a duration. The number is in multiples of a unit.
func timeSpan(low, high, unit time.Duration) valueKind {
	return func(text string) (settingValue, error) {
		d, err := time.ParseDuration(text)
		if err != nil || d < low || d > high {
			return settingValue{}, fmt.Errorf("%.40q does not fit; want a time with its unit, from %s to %s", text, durationText(low), durationText(high))
		}
		return settingValue{text: durationText(d), number: float64(d) / float64(unit), duration: d}, nil
	}
}

// durationText spells a duration in ASCII, which needs no escapes in an address or a shell.
func durationText(d time.Duration) string { return strings.ReplaceAll(d.String(), "µ", "u") }

// maxDelay limits the constant times of messages and syncs.
const maxDelay = time.Minute

// timeOrDistribution reads a constant time, or a distribution of times.
func timeOrDistribution(text string) (settingValue, error) {
	if !strings.Contains(text, "(") {
		v, err := timeSpan(0, maxDelay, time.Millisecond)(text)
		if err != nil {
			return v, fmt.Errorf("%w, or a distribution such as lognormal(1ms,0.3)", err)
		}
		v.distribution = sim.Constant(v.duration)
		return v, nil
	}
	var d sim.Distribution
	if err := d.UnmarshalText([]byte(text)); err != nil {
		return settingValue{}, err
	}
	return settingValue{text: strings.ReplaceAll(d.String(), "µ", "u"), number: math.NaN(), distribution: d}, nil
}

// onOrOff reads the state of an option.
func onOrOff(text string) (settingValue, error) {
	on, err := options.ReadSwitch(text)
	switch {
	case err != nil:
		return settingValue{}, err
	case on:
		return settingValue{text: "on", number: math.NaN(), on: true}, nil
	}
	return settingValue{text: "off", number: math.NaN()}, nil
}

// word reads one of some words.
func word(known ...string) valueKind {
	return func(text string) (settingValue, error) {
		if !slices.Contains(known, text) {
			return settingValue{}, fmt.Errorf("%.40q does not fit; want one of %s", text, strings.Join(known, ", "))
		}
		return settingValue{text: text, number: math.NaN()}, nil
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
