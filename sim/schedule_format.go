package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/strictjson"
	"quorumlab/internal/text/userfile"
)

// scheduleVersion is the version of the schedule file format.
const scheduleVersion = 1

// maxScheduleBytes is the maximum size of a schedule file. It is enough for a hundred
// thousand faults.
const maxScheduleBytes = 16 << 20

// ReadSchedule reads and validates a schedule in JSON format. Unknown, missing and duplicate fields
// are rejected. Errors include the line and column, the number of the fault (starting at 1) and the
// invalid field.
func ReadSchedule(r io.Reader) (Schedule, error) {
	source, err := userfile.ReadAll(r, maxScheduleBytes)
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	schedule, err := parseSchedule(source)
	if line, column := strictjson.Position(source, err); line > 0 {
		err = strictjson.PositionError{Line: line, Column: column, Err: err}
	}
	if err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	return schedule, nil
}

func parseSchedule(source []byte) (Schedule, error) {
	value, err := strictjson.Parse(source)
	switch {
	case errors.Is(err, strictjson.ErrTruncated):
		return nil, fmt.Errorf("the file %w", err)
	case errors.Is(err, strictjson.ErrTrailing):
		return nil, fmt.Errorf("%w of the schedule", err)
	case err != nil:
		return nil, err
	}
	file, err := value.Members()
	if err != nil {
		return nil, err
	}
	var version, faults *strictjson.Member
	for i, m := range file {
		switch m.Name {
		case "version":
			version = &file[i]
		case "faults":
			faults = &file[i]
		default:
			return nil, strictjson.Errorf(m.At, "unknown field %q; want version, faults", m.Name)
		}
	}
	if err := checkVersion(version); err != nil {
		return nil, err
	}
	if faults == nil {
		return nil, errors.New("faults: missing")
	}
	return parseFaults(faults.Value)
}

func checkVersion(m *strictjson.Member) error {
	if m == nil {
		return errors.New("version: missing")
	}
	var version int
	if err := json.Unmarshal(m.Value.Text, &version); err != nil {
		return strictjson.Errorf(m.At, "version: %.40s is not an integer", m.Value.Text)
	}
	if version != scheduleVersion {
		return strictjson.Errorf(m.At, "version: %d is not supported; want %d", version, scheduleVersion)
	}
	return nil
}

func parseFaults(list strictjson.Value) (Schedule, error) {
	items, err := list.Items()
	if err != nil {
		return nil, fmt.Errorf("faults: %w", err)
	}
	schedule := Schedule{}
	for _, value := range items {
		f, kind, err := parseFault(value)
		if err != nil {
			return nil, strictjson.Errorf(value.At, "fault %d%s: %w", len(schedule)+1, kind, err)
		}
		schedule = append(schedule, f)
	}
	if i, err := schedule.validateTogether(); err != nil {
		return nil, strictjson.Errorf(items[i].At, "fault %d (%s): %w", i+1, schedule[i].Kind(), err)
	}
	return schedule, nil
}

// parseFault parses and validates a single fault. If the fault's kind is valid, shown contains the
// kind in parentheses, for use in error messages.
func parseFault(source strictjson.Value) (f Fault, shown string, err error) {
	fields, err := source.Members()
	if err != nil {
		return nil, "", err
	}
	kind, own, err := splitKind(fields)
	if err != nil {
		return nil, "", err
	}
	fault := reflect.New(kinds[kind])
	if err = decodeFields(own, fault.Interface()); err == nil {
		f = fault.Elem().Interface().(Fault)
		err = atField(own, f.validate())
	}
	return f, " (" + kind + ")", err
}

// splitKind separates the kind of a fault from its other fields.
func splitKind(fields []strictjson.Member) (kind string, own []strictjson.Member, err error) {
	for _, m := range fields {
		if m.Name != "kind" {
			own = append(own, m)
			continue
		}
		if json.Unmarshal(m.Value.Text, &kind) != nil || kind == "" {
			return "", nil, strictjson.Errorf(m.At, "kind: %.40s is not the name of a fault kind", m.Value.Text)
		}
		kind = strings.ToLower(kind)
		if kinds[kind] == nil {
			return "", nil, strictjson.Errorf(m.At, "kind: %q is unknown; %s", kind, names.Suggest(kind, faultKinds()))
		}
	}
	if kind == "" {
		return "", nil, errors.New("kind: missing")
	}
	return kind, own, nil
}

// atField annotates a validation error with the file position of the field that it refers to.
func atField(fields []strictjson.Member, err error) error {
	if err == nil {
		return nil
	}
	name := names.FieldOf(err)
	for _, m := range fields {
		if m.Name == name {
			return strictjson.Errorf(m.At, "%w", err)
		}
	}
	return err
}

// FaultText encodes a fault as a string without spaces that is suitable for URLs, such as
// "crash,start=2s,end=4s,target=S1". It uses the same field names and values as schedule files.
func FaultText(f Fault) string {
	text := f.Kind()
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		value := reflect.Indirect(reflect.ValueOf(f)).FieldByIndex(field.index)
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
	if value.CanInterface() && value.Type() == reflect.TypeFor[Distribution]() {
		return value.Interface().(Distribution).encode()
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
		repeated := i >= 0 && given[i]
		switch {
		case !found || err != nil || repeated:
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

// faultField describes a field of a fault type as it appears in schedule files.
type faultField struct {
	name     string
	optional bool
	index    []int // index sequence for reflect.Value.FieldByIndex
}

func (f faultField) of(fault Fault) any {
	return reflect.Indirect(reflect.ValueOf(fault)).FieldByIndex(f.index).Interface()
}

// knownFields caches the fields of this package's fault types. They are needed whenever a fault
// begins, and looking them up by reflection costs more than applying the fault.
var knownFields = func() map[reflect.Type][]faultField {
	all := make(map[reflect.Type][]faultField)
	for _, kind := range faultKinds() {
		all[kinds[kind]] = findFields(kinds[kind])
	}
	return all
}()

// fieldsOf returns the fields of a fault type, or of the type that it points to, including those of
// embedded structs. The caller must not modify the result.
func fieldsOf(fault reflect.Type) []faultField {
	if fault.Kind() == reflect.Pointer {
		fault = fault.Elem()
	}
	if fields, known := knownFields[fault]; known {
		return fields
	}
	return findFields(fault)
}

func findFields(fault reflect.Type) []faultField {
	var all []faultField
	for _, f := range reflect.VisibleFields(fault) {
		if !f.Anonymous && f.IsExported() {
			name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			all = append(all, faultField{name, options != "", f.Index})
		}
	}
	return all
}

func fieldNames(fields []faultField) (names []string) {
	for _, f := range fields {
		names = append(names, f.name)
	}
	return names
}

// decodeFields decodes the members of a JSON object into fault, which must be a pointer. Unlike
// encoding/json, it matches names exactly and returns an error if a required field is missing.
func decodeFields(fields []strictjson.Member, fault any) error {
	var missing []string
	all := fieldsOf(reflect.TypeOf(fault).Elem())
	names := fieldNames(all)
	for _, f := range all {
		given := slices.ContainsFunc(fields, func(m strictjson.Member) bool { return m.Name == f.name })
		if !given && !f.optional {
			missing = append(missing, f.name)
		}
	}
	for _, m := range fields {
		if !slices.Contains(names, m.Name) {
			return strictjson.Errorf(m.At, "unknown field %q; want %s", m.Name, strings.Join(names, ", "))
		}
		if err := decodeField(m, fault); err != nil {
			return strictjson.Errorf(m.At, "%w", err)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s: missing", missing[0])
	}
	return nil
}

// decodeField decodes a JSON object member into the struct field of the same name.
func decodeField(m strictjson.Member, into any) error {
	if m.Value.IsNull() {
		return fmt.Errorf("%s: null is not allowed here", m.Name)
	}
	return strictjson.DecodeLoosely(fmt.Appendf(nil, "{%q:%s}", m.Name, m.Value.Text), into)
}
