package historyfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/userfile"
)

// rawTime is a timestamp as written in the file, along with its location for error messages.
type rawTime struct {
	line  int
	field string
	value any
}

// These are the supported time formats. The number pattern limits the digits and the exponent, to
// keep exact arithmetic cheap.
var (
	number  = regexp.MustCompile(`^[+-]?\d{1,25}(\.\d{0,25})?([eE][+-]?\d{1,2})?$`)
	spelled = regexp.MustCompile(`^([+-]?[\d.]+)\s*(ns|us|µs|μs|ms|s|sec|min|h)$`)
	units   = map[string]int64{
		"ns": 1, "us": 1e3, "µs": 1e3, "μs": 1e3, "ms": 1e6, "s": 1e9, "sec": 1e9, "min": 60e9, "h": 3600e9,
	}
	dates = []string{time.RFC3339Nano, "2006-01-02 15:04:05.999999999Z07:00", "2006-01-02 15:04:05.999999999", "2006-01-02T15:04:05.999999999"}
)

// timesOf returns the time of each call or return row. If the file has no timestamps, row indexes
// are used instead. Jepsen writes its histories in order even if its clock is coarse, so equal
// timestamps are adjusted to be strictly increasing.
func (f *File) timesOf(rows []row) []any {
	times := make([]any, len(rows))
	timed, sorted, tied, integers := false, true, false, true
	numbers := make([]int64, len(rows))
	for i := range rows {
		times[i] = rows[i].fields["time"]
		n, err := strconv.ParseInt(KeyText(times[i]), 10, 64)
		numbers[i], integers = n, integers && err == nil && n < math.MaxInt64-maxRecords
		timed = timed || times[i] != nil || rows[i].has("call")
		if i > 0 {
			sorted = sorted && numbers[i-1] <= n
			tied = tied || rows[i].jepsen && rows[i-1].jepsen && KeyText(times[i]) == KeyText(times[i-1])
		}
	}
	if timed && rows[0].jepsen && integers {
		f.Unit = milliseconds
	}
	f.ordered = !timed || tied && (sorted || !integers)
	if !f.ordered {
		return times
	}
	if !timed || !integers || numbers[0] == numbers[len(rows)-1] {
		f.Unit = Unit{}
		clear(numbers)
	}
	for i := range numbers {
		if i > 0 {
			numbers[i] = max(numbers[i], numbers[i-1]+1)
		}
		times[i] = json.Number(strconv.FormatInt(numbers[i], 10))
	}
	return times
}

// setTimes converts the times of all operations and faults to integers.
func (f *File) setTimes(all []operation) error {
	rawTimes := make([]rawTime, 0, 2*len(all)+len(f.faults))
	for i := range all {
		o := &all[i]
		call := rawTime{o.line, "call", o.call}
		rawTimes = append(rawTimes, call)
		if o.hasReturn {
			call = rawTime{o.returnLine, "return", o.ret}
		}
		rawTimes = append(rawTimes, call)
	}
	for _, fault := range f.faults {
		rawTimes = append(rawTimes, rawTime{0, "time", fault.at})
	}
	times, factor, err := toIntegers(rawTimes)
	if err != nil {
		return err
	}
	if form, _, _ := parseTime(strings.TrimSpace(KeyText(all[0].call))); form != asNumber {
		f.Unit = milliseconds
	}
	f.Unit.Ticks *= factor
	for i := range all {
		all[i].from, all[i].to = times[2*i], times[2*i+1]
	}
	f.Annotations = annotations(f.faults, times[2*len(all):])
	return nil
}

// Times maps each converted call or return time to its original spelling in the file, if that
// differs. If the file is ordered by line rather than by timestamp, it maps each time to a line
// number instead.
func (f *File) Times() map[int64]string {
	if f.regular != nil && f.ordered {
		return f.regular.times()
	}
	texts := make(map[int64]string)
	add := func(time int64, written any, line int) {
		if f.ordered {
			texts[time] = fmt.Sprint("line ", line)
		} else if text := KeyText(written); text != strconv.FormatInt(time, 10) {
			texts[time] = text
		}
	}
	for i := range f.all {
		o := &f.all[i]
		add(o.from, o.call, o.line)
		if o.hasReturn {
			add(o.to, o.ret, o.returnLine)
		}
	}
	return texts
}

// toIntegers converts a file's times to integers while preserving their order. Durations and dates
// become nanoseconds. If any time is fractional, all times are multiplied by the smallest power of
// ten that makes them integers, which is returned as factor.
func toIntegers(all []rawTime) (result []int64, factor float64, err error) {
	result = make([]int64, len(all))
	var exact []*big.Rat
	var form timeForm
	var first rawTime
	for i, m := range all {
		text, isText := m.value.(string)
		if n, isNumber := m.value.(json.Number); isNumber {
			text, isText = string(n), true
		}
		text = strings.TrimSpace(text)
		if !isText || text == "" {
			return nil, 0, userfile.Errorf(m.line, "%s: %s is not a time", m.field, Show(m.value))
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err == nil && exact == nil && (form == "" || form == asNumber) {
			result[i], form = n, asNumber
			if i == 0 {
				first = m
			}
			continue
		}
		if exact == nil {
			exact = make([]*big.Rat, len(all))
			for j := range i {
				exact[j] = new(big.Rat).SetInt64(result[j])
			}
		}
		found, value, err := parseTime(text)
		if err != nil {
			return nil, 0, userfile.Errorf(m.line, "%s: %w", m.field, err)
		}
		if form == "" {
			form, first = found, m
		}
		if found != form {
			return nil, 0, userfile.Errorf(m.line, "%s: %s is %s, but %s on line %d is %s; use the same format for all times", m.field, Show(m.value),
				found, Show(first.value), first.line, form)
		}
		exact[i] = value
	}
	if exact == nil {
		return result, 1, nil
	}
	return scaled(exact, all)
}

// timeForm identifies the notation of a time: a number, a duration or a date.
type timeForm string

const (
	asNumber   timeForm = "a number"
	asDuration timeForm = "a duration"
	asDate     timeForm = "a date"
)

// parseTime returns the notation and the value of a time. Durations and dates are converted to
// nanoseconds.
func parseTime(text string) (form timeForm, value *big.Rat, err error) {
	if number.MatchString(text) {
		value, valid := new(big.Rat).SetString(text)
		if valid {
			return asNumber, value, nil
		}
	}
	if parts := spelled.FindStringSubmatch(text); parts != nil && number.MatchString(parts[1]) {
		if value, valid := new(big.Rat).SetString(parts[1]); valid {
			return asDuration, value.Mul(value, new(big.Rat).SetInt64(units[parts[2]])), nil
		}
	}
	for _, layout := range dates {
		if t, err := time.Parse(layout, text); err == nil {
			value := new(big.Rat).SetInt64(t.Unix())
			value.Mul(value, new(big.Rat).SetInt64(1e9))
			return asDate, value.Add(value, new(big.Rat).SetInt64(int64(t.Nanosecond()))), nil
		}
	}
	return "", nil, fmt.Errorf("%q is not a time; want a number, a duration like 1.5ms, or a date like 2006-01-02T15:04:05.123Z", text)
}

// scaled multiplies all times by the smallest power of ten that makes them integers, and also
// returns that factor.
func scaled(exact []*big.Rat, all []rawTime) ([]int64, float64, error) {
	factor := big.NewInt(1)
	for _, value := range exact {
		for range 30 {
			if new(big.Int).Mod(factor, value.Denom()).Sign() == 0 {
				break
			}
			factor.Mul(factor, big.NewInt(10))
		}
	}
	result := make([]int64, len(exact))
	for i, value := range exact {
		product := new(big.Rat).Mul(value, new(big.Rat).SetInt(factor))
		if !product.IsInt() || !product.Num().IsInt64() {
			return nil, 0, userfile.Errorf(all[i].line, "%s: %w", all[i].field,
				errors.New(Show(all[i].value)+" has too many digits for a 64-bit integer; use nanoseconds"))
		}
		result[i] = product.Num().Int64()
	}
	ticks, _ := factor.Float64()
	return result, ticks, nil
}
