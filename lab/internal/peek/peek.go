// Package peek uses reflection to extract information that a handler does not report itself.
package peek

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// StateRunes is the maximum number of characters that [State] returns.
const StateRunes = 400

// State returns a one-line description of a server's state. It uses the handler's String method if
// there is one, and otherwise lists its fields. Collections are shown by their length only.
// Pointers are omitted, because addresses differ between runs.
func State(h node.Handler) string {
	text := ""
	if s, ok := h.(fmt.Stringer); ok {
		text = fmt.Sprint(s) // fmt recovers from a panic in String
	} else {
		text = fields(reflect.Indirect(reflect.ValueOf(h)))
	}
	if text == "" {
		return fmt.Sprintf("unknown; add a String method to %T", h)
	}
	return names.Truncate(text, StateRunes)
}

// fields formats the fields of a struct as name=value pairs.
func fields(v reflect.Value) string {
	if v.Kind() != reflect.Struct {
		return v.Type().String()
	}
	var all []string
	for i := range v.NumField() {
		name, f := v.Type().Field(i).Name, v.Field(i)
		switch f.Kind() {
		case reflect.Slice, reflect.Map, reflect.Array, reflect.Chan:
			all = append(all, fmt.Sprintf("len(%s)=%d", name, f.Len()))
		case reflect.String:
			all = append(all, fmt.Sprintf("%s=%q", name, f.String()))
		case reflect.Pointer, reflect.Interface, reflect.Func, reflect.Struct, reflect.UnsafePointer, reflect.Uintptr:
		case reflect.Int64:
			if f.Type() == reflect.TypeFor[time.Duration]() {
				all = append(all, fmt.Sprintf("%s=%v", name, time.Duration(f.Int())))
				continue
			}
			fallthrough
		default:
			all = append(all, fmt.Sprintf("%s=%v", name, f))
		}
	}
	return strings.Join(all, " ")
}
