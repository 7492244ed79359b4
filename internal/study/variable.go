package study

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// Variable is a parameter that a study varies, together with its values. The zero value varies
// nothing.
type Variable struct {
	name       string
	heading    string // table column heading, if different from name
	label      string // axis label
	slideLabel string // if not empty, overrides label on slides
	unit       string // unit of the numeric values
	setting    bool   // whether name refers to a lab.Setting or a swarm field
	onlyLabels bool   // whether the setting no longer exists; see Request.savedStudy
	counts     bool   // whether the variable takes only integer values, such as a server count
	showsWords bool   // see inReport
	values     []value
	grouping   Grouping // set if the values are groups of jobs, which share the same runs
	// read converts a value that the user passed for this variable to its text and axis position.
	// It leaves value.change unset.
	read func(raw any) value
}

// value is one of a Variable's values.
type value struct {
	text   string
	label  string                // display name, if different from text
	words  string                // for faults, the name shown in figures
	number float64               // position on the axis, or NaN if the value is not numeric
	change func(s *lab.Scenario) // applies the value to a scenario; nil for a named setting
}

// Vary returns a variable that assigns each of the values to the named setting. Invalid names and
// values are reported when the study starts.
func Vary[T any](setting string, values ...T) Variable {
	v := Variable{name: setting, label: setting, setting: true}
	v.read = func(raw any) value { return readSetting(setting, settingText(raw)) }
	if known, ok := setup.Lookup(setting); ok {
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

// VaryFunc returns a variable whose values are applied to the scenario by calling change.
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

// readSetting parses a setting's value. It does not report errors, because an unknown name may be a
// swarm field, and lab.Scenario.With validates the setting later.
func readSetting(name, raw string) value {
	if known, ok := setup.Lookup(name); ok {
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

// readAny converts a value of any type. Numbers and durations are assigned a position on a numeric
// axis.
func readAny(raw any) value {
	v := value{text: fmt.Sprint(raw), number: math.NaN()}
	duration, isDuration := raw.(time.Duration)
	_, hasName := raw.(fmt.Stringer)
	switch r := reflect.ValueOf(raw); {
	case isDuration:
		v.number = digits.Milliseconds(duration)
	case hasName: // treat named values, such as enum constants, as categorical
	case r.CanInt():
		v.number = float64(r.Int())
	case r.CanUint():
		v.number = float64(r.Uint())
	case r.CanFloat():
		v.number = r.Float()
	}
	return v
}

// maxValues limits the number of values of a variable. A figure could not usefully show more.
const maxValues = 100

func (v Variable) validate(field string) error {
	switch {
	case !v.isSet():
		return nil
	case len(v.values) == 0:
		return names.Errorf(field, "%s has no values; want at least one", v.name)
	case len(v.values) > maxValues:
		return names.Errorf(field, "%s has %d values; want at most %d", v.name, len(v.values), maxValues)
	}
	for i, one := range v.values {
		if v.index(one.text) < i {
			return names.Errorf(field, "%s has the value %s twice; remove the duplicate", v.name, one.text)
		}
	}
	return nil
}

func (v Variable) isSet() bool { return v.read != nil }

// index returns the index of the value with the given text, or -1 if there is no such value.
func (v Variable) index(text string) int {
	return slices.IndexFunc(v.values, func(one value) bool { return one.text == text })
}

// orOne returns the variable's values, or a single no-op value if the variable is not set.
func (v Variable) orOne() []value {
	if !v.isSet() {
		return []value{{number: math.NaN()}}
	}
	return v.values
}

// isNumeric reports whether all of the variable's values are finite numbers.
func (v Variable) isNumeric() bool {
	return !slices.ContainsFunc(v.orOne(), func(one value) bool { return math.IsNaN(one.number) || math.IsInf(one.number, 0) })
}

// show formats a value for tables and legends.
func (v Variable) show(one value) string {
	if v.showsWords && one.words != "" {
		return setup.WithoutArticle(one.words)
	}
	if v.unit == "%" && !math.IsNaN(one.number) {
		return strconv.FormatFloat(one.number, 'f', -1, 64) + "%"
	}
	return cmp.Or(one.label, one.text)
}

// inReport returns a copy of v whose show, column and assignment methods name faults as the figures do.
// Shards and CSV files keep the original labels.
func (v Variable) inReport() Variable {
	if v.namesFaults() {
		v.heading = ""
		v.showsWords = true
	}
	return v
}

// column returns the variable's name as shown in tables and legends.
func (v Variable) column() string { return cmp.Or(v.heading, v.name) }

// assignment formats a value together with the variable's name, as in "servers=5".
func (v Variable) assignment(one value) string {
	if v.setting || v.grouping != "" {
		return v.column() + "=" + v.show(one)
	}
	return v.name + " = " + v.show(one)
}

func withUnit(label, unit string) string {
	if unit == "" {
		return label
	}
	return label + " (" + unit + ")"
}
