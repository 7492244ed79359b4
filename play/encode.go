package play

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// An encoder writes the JSON that encoding/json would, for the kinds of values that the page gets. Pages wait
// for the engine, and encoding/json would make it a tenth larger.
type encoder struct {
	text   []byte
	fields map[reflect.Type][]field
}

// field is a field of a struct with its name in JSON.
type field struct {
	index     int
	name      string
	omitEmpty bool
}

// encode returns a value as JSON.
func encode(value any) []byte {
	e := encoder{fields: make(map[reflect.Type][]field)}
	e.add(reflect.ValueOf(value))
	return e.text
}

func (e *encoder) add(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		e.text = strconv.AppendBool(e.text, v.Bool())
	case v.CanInt():
		e.text = strconv.AppendInt(e.text, v.Int(), 10)
	case v.CanUint():
		e.text = strconv.AppendUint(e.text, v.Uint(), 10)
	case kind == reflect.String:
		e.addString(v.String())
	case kind == reflect.Struct:
		e.addStruct(v)
	case kind == reflect.Array || kind == reflect.Slice && !v.IsNil():
		e.text = append(e.text, '[')
		for i := range v.Len() {
			e.separate(i)
			e.add(v.Index(i))
		}
		e.text = append(e.text, ']')
	case kind == reflect.Map:
		e.addMap(v)
	case kind == reflect.Pointer && !v.IsNil():
		e.add(v.Elem())
	case kind == reflect.Pointer || kind == reflect.Slice:
		e.text = append(e.text, "null"...)
	default:
		panic(fmt.Sprintf("the page can't get a %v", v.Type()))
	}
}

// separate writes the comma before all elements but the first.
func (e *encoder) separate(i int) {
	if i > 0 {
		e.text = append(e.text, ',')
	}
}

func (e *encoder) addStruct(v reflect.Value) {
	e.text = append(e.text, '{')
	written := 0
	fields, known := e.fields[v.Type()]
	if !known {
		fields = fieldsOf(v.Type())
		e.fields[v.Type()] = fields
	}
	for _, f := range fields {
		value := v.Field(f.index)
		if f.omitEmpty && value.IsZero() {
			continue
		}
		e.separate(written)
		written++
		e.addString(f.name)
		e.text = append(e.text, ':')
		e.add(value)
	}
	e.text = append(e.text, '}')
}

// fieldsOf lists the fields that have a name in JSON.
func fieldsOf(t reflect.Type) (fields []field) {
	for i := range t.NumField() {
		name, options, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		if name != "" && name != "-" {
			fields = append(fields, field{i, name, options == "omitempty"})
		}
	}
	return fields
}

// addMap writes a map whose keys are numbers.
func (e *encoder) addMap(v reflect.Value) {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.Uint(), b.Uint()) })
	e.text = append(e.text, '{')
	for i, key := range keys {
		e.separate(i)
		e.addString(strconv.FormatUint(key.Uint(), 10))
		e.text = append(e.text, ':')
		e.add(v.MapIndex(key))
	}
	e.text = append(e.text, '}')
}

func (e *encoder) addString(s string) {
	e.text = append(e.text, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			e.text = append(e.text, '\\', byte(r))
		case r < ' ':
			e.text = fmt.Appendf(e.text, `\u%04x`, r)
		default:
			e.text = utf8.AppendRune(e.text, r)
		}
	}
	e.text = append(e.text, '"')
}
