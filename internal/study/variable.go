package study

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// Variable is what a study varies, with its values. The zero value varies nothing.
type Variable struct {
	name        string
	heading     string // of its column in a table, if that is not the name
	label       string // of the axis
	slideLabel  string // replaces the label in a figure, if it is not empty
	unit        string // of the numbers
	setting     bool   // the name is that of a lab.Setting, or of a field of a swarm
	counts      bool   // there is nothing between two values, as with servers
	values      []value
	shared      string   // what the labels of faults leave out, because all have it
	sharedWords []string // the same, for a figure
	grouping    Grouping // if the values are groups of jobs, which share their runs
	// read turns what a user has typed into a value, without its change.
	read func(raw any) value
}

// value is one value of a variable.
type value struct {
	text   string
	label  string                // for readers, if that is not the text
	words  string                // name faults in a figure
	phrase string                // names them in a sentence
	number float64               // its place on the axis, or NaN if it is no number
	change func(s *lab.Scenario) // nil for a setting
}

// Vary returns the variable for a setting. Wrong names and values are reported when the study begins.
func Vary[T any](setting string, values ...T) Variable {
	v := Variable{name: setting, label: setting, setting: true}
	v.read = func(raw any) value { return readSetting(setting, settingText(raw)) }
	if known, ok := settingNamed(setting); ok {
		v.label, v.unit = known.Label, known.Unit
		_, _, err := known.Parse("1.5")
		v.counts = known.Unit == "" && err != nil
	}
	for _, raw := range values {
		v.values = append(v.values, v.read(raw))
	}
	if setting == faultsName {
		v.counts = false
		v.labelFaults()
	}
	return v
}

// VaryFunc returns a variable whose values are applied by a function.
func VaryFunc[T any](label string, change func(s *lab.Scenario, value T), values ...T) Variable {
	v := Variable{name: label, label: label, read: readAny}
	switch any(*new(T)).(type) {
	case time.Duration:
		v.unit = "ms"
	case int:
		v.counts = true
	}
	for _, raw := range values {
		one := readAny(raw)
		one.change = func(s *lab.Scenario) { change(s, raw) }
		v.values = append(v.values, one)
	}
	return v
}

func settingNamed(name string) (lab.Setting, bool) {
	all := lab.AllSettings()
	i := slices.IndexFunc(all, func(s lab.Setting) bool { return s.Name == name })
	if i < 0 {
		return lab.Setting{}, false
	}
	return all[i], true
}

// readSetting reads the value of a setting. What the table of settings doesn't know may be a field of a
// swarm, so it is left to lab.Scenario.With to refuse it.
func readSetting(name, raw string) value {
	if known, ok := settingNamed(name); ok {
		if text, number, err := known.Parse(raw); err == nil {
			return value{text: text, number: number}
		}
	}
	number, err := strconv.ParseFloat(raw, 64)
	if err != nil {
		number = math.NaN()
	}
	return value{text: raw, number: number}
}

// readAny reads a value of any type. Numbers and durations get a place on the axis.
func readAny(raw any) value {
	v := value{text: fmt.Sprint(raw), number: math.NaN()}
	duration, isDuration := raw.(time.Duration)
	_, hasName := raw.(fmt.Stringer)
	switch r := reflect.ValueOf(raw); {
	case isDuration:
		v.number = milliseconds(duration)
	case hasName: // such as a constant of an enumeration
	case r.CanInt():
		v.number = float64(r.Int())
	case r.CanUint():
		v.number = float64(r.Uint())
	case r.CanFloat():
		v.number = r.Float()
	}
	return v
}

// maxValues limits the values of a variable. No figure shows more.
const maxValues = 100

func (v Variable) validate(field string) error {
	switch {
	case !v.isSet():
		return nil
	case len(v.values) == 0:
		return names.Errorf(field, "%s has no values; give at least one", v.name)
	case len(v.values) > maxValues:
		return names.Errorf(field, "%s has %d values; give at most %d", v.name, len(v.values), maxValues)
	}
	for i, one := range v.values {
		if v.index(one.text) < i {
			return names.Errorf(field, "%s has the value %s twice; leave out one", v.name, one.text)
		}
	}
	return nil
}

func (v Variable) isSet() bool { return v.read != nil }

// index returns the position of a value, or -1.
func (v Variable) index(text string) int {
	return slices.IndexFunc(v.values, func(one value) bool { return one.text == text })
}

// orOne returns the values, or one that changes nothing if the variable is not set.
func (v Variable) orOne() []value {
	if !v.isSet() {
		return []value{{number: math.NaN()}}
	}
	return v.values
}

// isNumeric reports whether all values have a place on an axis.
func (v Variable) isNumeric() bool {
	return !slices.ContainsFunc(v.orOne(), func(one value) bool { return math.IsNaN(one.number) || math.IsInf(one.number, 0) })
}

// show returns a value as tables and legends have it.
func (v Variable) show(one value) string {
	if v.unit == "%" && !math.IsNaN(one.number) {
		return strconv.FormatFloat(one.number, 'f', -1, 64) + "%"
	}
	return cmp.Or(one.label, one.text)
}

// column returns the name of the variable in tables and legends.
func (v Variable) column() string { return cmp.Or(v.heading, v.name) }

// assignment returns a value with the name of the variable: "servers=5".
func (v Variable) assignment(one value) string {
	if v.setting || v.grouping != "" {
		return v.column() + "=" + v.show(one)
	}
	return v.name + " = " + v.show(one)
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func withUnit(label, unit string) string {
	if unit == "" {
		return label
	}
	return label + " (" + unit + ")"
}
