package strictjson

import (
	"cmp"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
)

// FindMistyped returns the error for the first value in v that has the wrong type when v is decoded
// into t, or nil if there is no such value. The error's Field is the path of that value, without
// array indexes.
//
// Call it after json.Unmarshal has failed, because that function does not add the path to an error
// from an UnmarshalJSON method.
func (v Value) FindMistyped(t reflect.Type) *json.UnmarshalTypeError {
	switch {
	case t.Kind() == reflect.Pointer && !v.IsNull():
		return v.FindMistyped(t.Elem())
	case DecodesItself(t):
	case t.Kind() == reflect.Struct && v.Text[0] == '{':
		return v.findMistypedMember(t)
	case t.Kind() == reflect.Slice && v.Text[0] == '[':
		for _, item := range v.split() {
			if mistyped := item.FindMistyped(t.Elem()); mistyped != nil {
				return mistyped
			}
		}
		return nil
	}
	mistyped, _ := errors.AsType[*json.UnmarshalTypeError](json.Unmarshal(v.Text, reflect.New(t).Interface()))
	return mistyped
}

// findMistypedMember follows encoding/json in accepting duplicate keys, ignoring unknown keys, and
// matching names case-insensitively.
func (v Value) findMistypedMember(t reflect.Type) *json.UnmarshalTypeError {
	fields := slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Anonymous || !f.IsExported() || f.Tag.Get("json") == "-"
	})
	for member := range slices.Chunk(v.split(), 2) {
		key, value := member[0].unquote(), member[1]
		i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.EqualFold(jsonName(f), key) })
		if i < 0 {
			continue
		}
		if mistyped := value.FindMistyped(fields[i].Type); mistyped != nil {
			mistyped.Field = strings.TrimSuffix(jsonName(fields[i])+"."+mistyped.Field, ".")
			return mistyped
		}
	}
	return nil
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return cmp.Or(name, f.Name)
}
