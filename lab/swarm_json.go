package lab

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/strictjson"
)

// checkJSON returns an error for the first part of a value that doesn't fit a type, with the path of
// the field. It is stricter than encoding/json: names must be exact, no field may be null, and
// fields that are always written are required.
func checkJSON(v strictjson.Value, t reflect.Type, path string) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case v.IsNull():
		return strictjson.Errorf(v.At, "%s: null is not a value; want %s", path, strictjson.Wanted(t))
	case strictjson.DecodesItself(t):
	case t.Kind() == reflect.Struct && v.Text[0] == '{':
		return checkJSONFields(v, t, strings.TrimPrefix(path+".", "."))
	case t.Kind() == reflect.Slice && v.Text[0] == '[':
		items, err := v.Items()
		for i := 0; i < len(items) && err == nil; i++ {
			err = checkJSON(items[i], t.Elem(), fmt.Sprintf("%s[%d]", path, i))
		}
		return err
	}
	err := json.Unmarshal(v.Text, reflect.New(t).Interface())
	if _, mistyped := errors.AsType[*json.UnmarshalTypeError](err); mistyped {
		return strictjson.Errorf(v.At, "%s: %.40s does not fit; want %s", path, v.Text, strictjson.Wanted(t))
	} else if err != nil {
		return strictjson.Errorf(v.At, "%s: %w", path, err)
	}
	return nil
}

// checkJSONFields checks the fields of an object, whose paths begin with a prefix.
func checkJSONFields(object strictjson.Value, t reflect.Type, prefix string) error {
	members, err := object.Members()
	if err != nil {
		return fmt.Errorf("%s%w", prefix, err)
	}
	for _, m := range members {
		field, known := fieldNamed(t, m.Name)
		if !known {
			return strictjson.Errorf(m.At, "%q is not a field of a file that run --out or shrink wrote", prefix+m.Name)
		}
		if err := checkJSON(m.Value, field.Type, prefix+m.Name); err != nil {
			return err
		}
	}
	for _, name := range alwaysWritten(t) {
		if !slices.ContainsFunc(members, func(m strictjson.Member) bool { return m.Name == name }) {
			return strictjson.Errorf(object.At, "%s%s: missing", prefix, name)
		}
	}
	return nil
}

// explainMistyped rewrites the error for a value of the wrong type to name the type that is needed.
func explainMistyped(err error) error {
	mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	field := strings.TrimPrefix(mistyped.Field, "Summary.") // an embedded struct, which has no name in the file
	return fmt.Errorf("%s: a %s does not fit; want %s", cmp.Or(field, "the line"), mistyped.Value, strictjson.Wanted(mistyped.Type))
}

// alwaysWritten lists the fields that every file has. Later releases add fields to configurations,
// so a field that is missing in an older file is zero.
func alwaysWritten(t reflect.Type) (names []string) {
	if reflect.PointerTo(t).Implements(reflect.TypeFor[configuration]()) {
		return nil
	}
	for _, field := range reflect.VisibleFields(t) {
		if name, options, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && options == "" {
			names = append(names, name)
		}
	}
	return names
}

// fieldNamed finds the field of a struct by its name in files.
func fieldNamed(t reflect.Type, name string) (reflect.StructField, bool) {
	for _, field := range reflect.VisibleFields(t) {
		if tagged, _, _ := strings.Cut(field.Tag.Get("json"), ","); tagged == name && name != "" {
			return field, true
		}
	}
	return reflect.StructField{}, false
}
