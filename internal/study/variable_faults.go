package study

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Values of the "faults" setting are long, so tables and figures show only the fields in which they
// differ.

const (
	faultsName = "faults"
	noFaults   = "none"
)

// settingText converts a value passed to Vary to the string form that settings accept.
func settingText(raw any) string {
	switch raw := raw.(type) {
	case sim.Fault:
		return sim.FaultText(raw)
	case sim.Schedule:
		if len(raw) == 0 {
			return noFaults
		}
		return lab.LinkFaults(raw)
	}
	return fmt.Sprint(raw)
}

// splitFaults splits a list of values for the "faults" setting at each |. If the alternatives are
// within a single field, as in "pause,start=1s,target=leader|follower", the other fields are copied
// to every value.
func splitFaults(list string) ([]string, error) {
	values := strings.Split(list, "|")
	for i, one := range values {
		values[i] = strings.TrimSpace(one)
	}
	if !slices.ContainsFunc(values, isInvalidFaults) {
		if len(values) == 1 && strings.Contains(list, ";") {
			return nil, errors.New("faults: \";\" combines faults within one run, so there is only one value to vary; separate values with \"|\", or use --set")
		}
		return values, nil
	}
	if expanded := expandField(values); expanded != nil {
		return expanded, nil
	}
	if len(severalValues.FindAllString(list, 2)) > 1 {
		return nil, errors.New("faults: only one field can have multiple values; write out each fault in full, separated by \"|\"")
	}
	if slices.ContainsFunc(values, hasSeveralValues) {
		return nil, errors.New("faults: separate the values with \"|\", as in 'faults=none|crash,start=2s,target=leader' or 'faults=crash,start=2s,target=leader|follower'")
	}
	return values, nil // parsing the setting will report the error
}

// severalValues matches a fault field with multiple values, such as target=leader|follower. The
// text after the | must start like a number, a machine or a role, so that it cannot be the start of
// another fault.
var severalValues = regexp.MustCompile(`=[^=|]*\|([0-9A-Z]|leader|follower|all|majority|minority|random|clients)`)

func isInvalidFaults(text string) bool {
	setting, _ := setup.Lookup(faultsName)
	_, _, err := setting.Parse(text)
	return err != nil
}

// hasSeveralValues reports whether text appears to contain multiple values that are separated by
// commas or semicolons instead of |.
func hasSeveralValues(text string) bool {
	faults := strings.Split(text, ";")
	isValue := func(field string) bool { return field != "" && !strings.Contains(field, "=") }
	hasValue := func(fault string) bool { return slices.ContainsFunc(names.Split(fault)[1:], isValue) }
	return slices.ContainsFunc(faults, hasValue) || len(faults) > 1 && slices.Contains(faults, noFaults)
}

// expandField expands a fault in which one field lists alternatives, such as
// "pause,target=leader|follower", into one complete fault per alternative. The pieces are that text
// split at each |. It returns nil if they are not of that form.
func expandField(pieces []string) (values []string) {
	last := len(pieces) - 1
	start := strings.LastIndexByte(pieces[0], '=') + 1
	if last == 0 || start == 0 {
		return nil
	}
	lastValue, _, _ := strings.Cut(names.Split(pieces[last])[0], ";")
	before, after := pieces[0][:start], strings.TrimPrefix(pieces[last], lastValue)
	for _, one := range slices.Concat([]string{pieces[0][start:]}, pieces[1:last], []string{lastValue}) {
		if strings.ContainsAny(one, "=;") || len(names.Split(one)) > 1 || one == noFaults {
			return nil
		}
		values = append(values, before+one+after)
	}
	if after != "" && !slices.ContainsFunc(values, func(one string) bool { return !isInvalidFaults(one) }) {
		return nil // the pieces are probably complete faults, one of which is malformed
	}
	return values
}

// faultFields is a fault together with its fields in display form. The end field is replaced by a
// length field.
type faultFields struct {
	sim.Fault
	names  []string
	values map[string]string
}

// readFaults parses a valid value of the "faults" setting.
func readFaults(text string) (faults []faultFields) {
	for one := range strings.SplitSeq(text, ";") {
		if f, err := sim.ParseFault(one); err == nil {
			faults = append(faults, fieldsOf(f))
		}
	}
	return faults
}

func fieldsOf(f sim.Fault) faultFields {
	fields := faultFields{Fault: f, values: make(map[string]string)}
	for _, field := range names.Split(sim.FaultText(f))[1:] {
		name, text, _ := strings.Cut(field, "=")
		if constant, ok := strings.CutPrefix(text, "constant("); ok {
			text = strings.TrimSuffix(constant, ")")
		}
		if start, end := f.Window(); name == "end" {
			name, text = "length", (end - start).String()
			// a restart fault already uses "length" for the length of each crash
			if strings.Contains(sim.FaultText(f), ",length=") {
				name = "duration"
			}
		}
		fields.names = append(fields.names, name)
		fields.values[name] = readableField.Replace(text)
	}
	return fields
}

var readableField = strings.NewReplacer("%C2%B5", "u", "µ", "u", "%20", " ")

// faultField identifies a field by its name and by the index of its fault within a value of the
// "faults" setting.
type faultField struct {
	index int
	name  string
}

// labelFaults assigns a short label to each value of the "faults" setting. If the values differ in
// only one numeric field, that field also determines their position on the axis.
func (v *Variable) labelFaults() {
	var all [][]faultFields
	for _, one := range v.values {
		if isInvalidFaults(one.text) {
			return
		}
		all = append(all, readFaults(one.text))
	}
	faulty := slices.DeleteFunc(slices.Clone(all), func(faults []faultFields) bool { return len(faults) == 0 })
	if len(faulty) == 0 {
		return
	}
	differing := differingFields(faulty)
	v.wordFaults(all)
	if len(differing) == 1 && haveSameKinds(faulty) {
		v.labelByField(all, differing[0])
		return
	}
	for i, faults := range all {
		v.values[i].label = labelOfFaults(faults, differing)
	}
	for i, one := range v.values {
		if slices.IndexFunc(v.values, func(other value) bool { return other.label == one.label }) < i {
			v.values[i].label = one.text
		}
	}
}

func haveSameKinds(all [][]faultFields) bool {
	sameKind := func(a, b faultFields) bool { return a.Kind() == b.Kind() }
	return !slices.ContainsFunc(all, func(faults []faultFields) bool { return !slices.EqualFunc(faults, all[0], sameKind) })
}

// differingFields returns the fault parameters, such as start or target, that differ between the
// fault schedules being compared. A parameter that another kind of fault simply does not have is
// not a difference, except for length, which applies to every kind that has a duration.
func differingFields(all [][]faultFields) (differing []faultField) {
	for _, faults := range all {
		for i, f := range faults {
			for _, name := range f.names {
				differs := func(other []faultFields) bool {
					if i >= len(other) {
						return false
					}
					text, has := other[i].values[name]
					return text != f.values[name] && (has || other[i].Kind() == f.Kind() || name == "length")
				}
				if field := (faultField{i, name}); slices.ContainsFunc(all, differs) && !slices.Contains(differing, field) {
					differing = append(differing, field)
				}
			}
		}
	}
	return differing
}

// isInLabel reports whether the value of the named field already appears in the fault's label.
func (f faultFields) isInLabel(name string) bool {
	return slices.Contains(strings.Fields(f.Label()), f.values[name])
}

// fieldNouns contains axis labels for the fault fields whose names are not suitable nouns.
var fieldNouns = map[string]string{"length": "duration", "start": "start time", "at": "time", "after": "delay", "by": "type"}

// labelByField labels each value with its setting of the only field in which the values differ.
func (v *Variable) labelByField(all [][]faultFields, field faultField) {
	v.heading = "fault " + field.name
	noun := cmp.Or(fieldNouns[field.name], fieldName(field.name))
	v.label = "fault " + noun
	for i, faults := range all {
		if len(faults) == 0 {
			continue
		}
		if len(faults) > 1 {
			v.label = fmt.Sprintf("%s of fault %d", noun, field.index+1)
		} else {
			v.slideLabel = numericFieldLabels[field.name]
			if kind := faults[0].Kind(); v.slideLabel == "" && slices.Contains([]string{"crash", "pause", "partition"}, kind) {
				v.slideLabel = kind + " " + noun
			}
		}
		text, has := faults[field.index].values[field.name]
		v.values[i].label = text
		v.values[i].number = readSetting("", text).number
		if d, err := time.ParseDuration(text); err == nil {
			v.values[i].number = digits.Milliseconds(d)
			v.unit = "ms"
		}
		if !has {
			v.values[i].label = "no " + strings.Replace(field.name, "length", "end", 1)
		}
	}
	for role, noun := range map[string]string{"one": "servers", "follower": "followers"} {
		hasOtherTarget := func(one value) bool {
			return one.text != noFaults && strings.ReplaceAll(one.label, role+"+", "") != role
		}
		if !slices.ContainsFunc(v.values, hasOtherTarget) {
			v.slideLabel = "number of affected " + noun
		}
	}
	v.placeOmittedZero(field, all)
}

// placeOmittedZero plots a fault at zero on the x axis if its text omits the varied numeric
// parameter, as happens for loss=0. This does not apply to durations, because a fault without an
// end is permanent.
func (v *Variable) placeOmittedZero(field faultField, all [][]faultFields) {
	hasNumber := func(one value) bool { return !math.IsNaN(one.number) }
	if field.name == "length" || field.name == "duration" || !slices.ContainsFunc(v.values, hasNumber) {
		return
	}
	for i, faults := range all {
		if len(faults) > 0 && faults[field.index].values[field.name] == "" {
			v.values[i].label = "0"
			v.values[i].number = 0
		}
	}
}

// labelOfFaults returns a label for one value of the "faults" setting. It names each fault, along
// with the fields in which it differs from the other values.
func labelOfFaults(faults []faultFields, differing []faultField) string {
	var labels []string
	for i, f := range faults {
		var details []string
		for _, name := range f.names {
			if slices.Contains(differing, faultField{i, name}) && !f.isInLabel(name) {
				details = append(details, name+"="+f.values[name])
			}
		}
		label := f.Label()
		if len(details) > 0 {
			label += " (" + strings.Join(details, ", ") + ")"
		}
		labels = append(labels, label)
	}
	return strings.Join(labels, " + ")
}

// variesFaults reports whether the study varies the "faults" setting.
func (s Study) variesFaults() bool {
	return s.Vary.setting && s.Vary.name == faultsName || s.By.setting && s.By.name == faultsName
}
