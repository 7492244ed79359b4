package experiment

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/sim"
)

// parseDuration parses a duration such as "200ms" or "5s" and checks that it is within range. A
// number without a unit is interpreted as milliseconds.
func parseDuration(field, text string, minValue, maxValue time.Duration) (time.Duration, error) {
	unit := ""
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		unit = "ms"
	}
	d, err := time.ParseDuration(text + unit)
	if err != nil || d < minValue || d > maxValue {
		return 0, fmt.Errorf("%s: invalid value %q; want a duration from %v to %v, such as 200ms", field, text, minValue, maxValue)
	}
	return d, nil
}

// parseCount parses an integer and checks that it is between minValue and maxValue, inclusive.
func parseCount(field, text string, minValue, maxValue int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < minValue || n > maxValue {
		return 0, fmt.Errorf("%s: invalid value %q; want an integer from %d to %d", field, text, minValue, maxValue)
	}
	return n, nil
}

// parseRange parses two integers separated by a hyphen or an en dash, such as "150-300".
func parseRange(text string) (low, high int, err error) {
	first, second, found := strings.Cut(strings.ReplaceAll(text, "–", "-"), "-")
	low, errLow := strconv.Atoi(first)
	high, errHigh := strconv.Atoi(second)
	switch {
	case !found || errLow != nil || errHigh != nil:
		return 0, 0, fmt.Errorf("%q is not a range of integers, such as 12-24", text)
	case low > high:
		return 0, 0, fmt.Errorf("the lower bound %d is greater than the upper bound %d", low, high)
	}
	return low, high, nil
}

// parseTimes parses a range of durations in milliseconds, such as "30-40" or "0.5-1".
func parseTimes(field, text string, minValue, maxValue time.Duration) (low, high time.Duration, err error) {
	first, second, _ := strings.Cut(strings.ReplaceAll(text, "–", "-"), "-")
	l, errLow := strconv.ParseFloat(first, 64)
	h, errHigh := strconv.ParseFloat(second, 64)
	low, high = time.Duration(l*float64(time.Millisecond)), time.Duration(h*float64(time.Millisecond))
	if errLow != nil || errHigh != nil || !(l <= h) || low < minValue || high > maxValue {
		return 0, 0, fmt.Errorf("%s: invalid value %q; want a range between %g and %g ms, such as 30-40",
			field, text, digits.Milliseconds(minValue), digits.Milliseconds(maxValue))
	}
	return low, high, nil
}

// uniform returns the uniform distribution between low and high, or a constant if they are equal.
func uniform(low, high time.Duration) sim.Distribution {
	if low == high {
		return sim.Constant(low)
	}
	return sim.Uniform(low, high)
}

// parseSettings parses a comma-separated list of settings, each of which may appear at most once. A
// key that ends in "=" takes a value, and any other key is a boolean flag. Omitted settings keep
// their defaults.
func parseSettings(text string, keys []string, defaults map[string]string) (map[string]string, error) {
	values := maps.Clone(defaults)
	if values == nil {
		values = make(map[string]string)
	}
	seen := make(map[string]bool)
	for field := range strings.SplitSeq(text, ",") {
		key, value, valued := strings.Cut(field, "=")
		switch {
		case valued && slices.Contains(keys, key+"=") && value != "":
			values[key] = value
		case !valued && slices.Contains(keys, key):
			values[key] = "yes"
		default:
			return nil, fmt.Errorf("setting %q is not one of %s", field, strings.Join(keys, ", "))
		}
		if seen[key] {
			return nil, fmt.Errorf("%s is specified twice", key)
		}
		seen[key] = true
	}
	return values, nil
}

// cutSettings splits a case name at the first comma and parses the remainder with parseSettings.
func cutSettings(name string, keys []string, defaults map[string]string) (before string, values map[string]string, err error) {
	before, rest, found := strings.Cut(name, ",")
	if !found {
		return before, defaults, nil
	}
	values, err = parseSettings(rest, keys, defaults)
	return before, values, err
}

// parseFields parses a comma-separated list of name=value pairs, in which each of the given names
// must appear exactly once.
func parseFields(text string, names ...string) (map[string]string, error) {
	form := strings.Join(names, "=…,") + "=…"
	fields := make(map[string]string)
	for field := range strings.SplitSeq(text, ",") {
		name, value, found := strings.Cut(field, "=")
		if _, twice := fields[name]; !found || twice {
			return nil, fmt.Errorf("the name is not of the form %s", form)
		}
		fields[name] = value
	}
	for _, name := range names {
		if fields[name] == "" {
			return nil, fmt.Errorf("%s is missing; the name must be of the form %s", name, form)
		}
	}
	if len(fields) > len(names) {
		return nil, fmt.Errorf("the name is not of the form %s", form)
	}
	return fields, nil
}
