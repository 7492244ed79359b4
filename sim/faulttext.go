package sim

import (
	"fmt"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/names"
)

// FaultText encodes a fault as a string without spaces that is suitable for URLs, such as
// "crash,start=2s,end=4s,target=S1". It uses the same field names and values as schedule files.
func FaultText(f Fault) string {
	text := f.Kind()
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		value := reflect.ValueOf(f).FieldByIndex(field.index)
		if !field.optional || !value.IsZero() {
			text += "," + field.name + "=" + escape(fieldText(value))
		}
	}
	return text
}

func fieldText(value reflect.Value) string {
	if value.CanFloat() {
		return strconv.FormatFloat(value.Float(), 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

// escape percent-encodes the bytes that are special in a fault's text form, in a link to a run, or
// in a URL. The parentheses and commas of a distribution such as lognormal(2ms,0.5) are left
// unescaped.
func escape(value string) string {
	text := linkEscapes.Replace(url.QueryEscape(value))
	if distributionText(value) {
		return distributionEscapes.Replace(text)
	}
	return text
}

var (
	// linkEscapes adapts the output of url.QueryEscape to the syntax of links to runs, in which "+"
	// joins targets and "~" separates runs.
	linkEscapes         = strings.NewReplacer("+", "%20", "~", "%7E", "%2B", "+", "%3A", ":", "%2A", "*", "%2F", "/", "%40", "@")
	distributionEscapes = strings.NewReplacer("%28", "(", "%2C", ",", "%29", ")")
)

// distributionText reports whether text has the form name(parameters).
func distributionText(text string) bool {
	open, end := strings.IndexByte(text, '('), strings.IndexByte(text, ')')
	return open > 0 && open < end && end == len(text)-1 && open == strings.LastIndexByte(text, '(')
}

// cutField splits text around the first comma that is not inside parentheses.
func cutField(text string) (field, rest string) {
	depth := 0
	for i := range len(text) {
		switch text[i] {
		case '(':
			depth++
		case ')':
			depth--
		case ',':
			if depth <= 0 {
				return text[:i], text[i+1:]
			}
		}
	}
	return text, ""
}

// ParseFault parses and validates a fault in the format produced by [FaultText].
func ParseFault(text string) (Fault, error) {
	kind, rest, _ := strings.Cut(text, ",")
	if kinds[kind] == nil {
		return nil, fmt.Errorf("kind: %q is unknown; %s", kind, names.Suggest(kind, faultKinds()))
	}
	fault, fields := reflect.New(kinds[kind]).Elem(), fieldsOf(kinds[kind])
	given := make([]bool, len(fields))
	for rest != "" {
		var field string
		field, rest = cutField(rest)
		name, value, found := strings.Cut(field, "=")
		value, err := url.PathUnescape(value)
		i := slices.IndexFunc(fields, func(f faultField) bool { return f.name == name })
		switch {
		case !found || err != nil || i >= 0 && given[i]:
			return nil, fmt.Errorf("%s: %q is repeated or not of the form name=value", kind, field)
		case i < 0:
			return nil, fmt.Errorf("%s: unknown field %q; want %s", kind, name, strings.Join(fieldNames(fields), ", "))
		}
		given[i] = true
		if err := setField(fault.FieldByIndex(fields[i].index), value); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", kind, name, err)
		}
	}
	for i, f := range fields {
		if !f.optional && !given[i] {
			return nil, fmt.Errorf("%s: %s: missing; add ,%[2]s=%s", kind, f.name, exampleOf(fault.FieldByIndex(f.index)))
		}
	}
	f := fault.Interface().(Fault)
	if err := f.validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err)
	}
	return f, nil
}

// exampleOf returns an example value for a field, for use in error messages.
func exampleOf(field reflect.Value) string {
	switch field.Interface().(type) {
	case Duration:
		return "500ms or another duration"
	case Distribution:
		return "10ms or another duration"
	case Target:
		return "leader or another target"
	}
	return "VALUE"
}

// setField parses text and stores the result in a fault's field.
func setField(field reflect.Value, text string) error {
	switch to := field.Addr().Interface().(type) {
	case *Duration:
		return to.UnmarshalText([]byte(text))
	case *Distribution:
		return to.UnmarshalText([]byte(text))
	}
	switch field.Kind() {
	case reflect.String:
		field.SetString(text)
	case reflect.Bool:
		if text != "true" && text != "false" {
			return fmt.Errorf("%.40q is not true or false", text)
		}
		field.SetBool(text == "true")
	case reflect.Float64:
		number, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			return fmt.Errorf("%.40q is not a number", text)
		}
		field.SetFloat(number)
	default:
		number, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%.40q is not an integer", text)
		}
		field.SetInt(number)
	}
	return nil
}
