package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/text/strictjson"
)

// faultField describes a field of a fault type as it appears in schedule files.
type faultField struct {
	name     string
	optional bool
	index    []int // index sequence for reflect.Value.FieldByIndex
}

func (f faultField) of(fault Fault) any {
	return reflect.ValueOf(fault).FieldByIndex(f.index).Interface()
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

// fieldsOf returns the fields of a fault type, including those of embedded structs. The caller must
// not modify the result.
func fieldsOf(fault reflect.Type) []faultField {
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
			return strictjson.Errorf(m.At, "%s: %w", m.Name, err)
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
		return errors.New("null is not allowed here")
	}
	err := json.Unmarshal(fmt.Appendf(nil, "{%q:%s}", m.Name, m.Value.Text), into)
	var mistyped *json.UnmarshalTypeError
	if errors.As(err, &mistyped) {
		return fmt.Errorf("a JSON %s is not allowed here; want %s", mistyped.Value, strictjson.Wanted(mistyped.Type))
	}
	return err
}
