// Package peek uses reflection to extract information that a handler does not report itself.
package peek

import (
	"fmt"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/rsm"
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

// machineDepth is the maximum nesting depth that Machine searches. The typical depth is four:
// handler, executor, sessions and state machine.
const machineDepth = 6

// Machine searches the fields of h for its replicated state machine, and returns nil if it finds
// none. This works for any replicated service, even one that does not report an applied index or
// has no log.
func Machine(h node.Handler) rsm.StateMachine {
	level := []reflect.Value{reflect.ValueOf(h)}
	for range machineDepth {
		var next []reflect.Value
		for _, v := range level {
			for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
				if m, ok := v.Interface().(rsm.StateMachine); ok && !v.IsNil() {
					return m
				}
				v = v.Elem()
			}
			if v.Kind() == reflect.Struct && !isShared(v.Type()) {
				next = append(next, machineFields(v)...)
			}
		}
		level = next
	}
	return nil
}

// isShared reports whether t is defined in package context or testing. Concurrent runs share values
// of these types, so reading their fields could race with other goroutines.
func isShared(t reflect.Type) bool {
	return t.PkgPath() == "context" || t.PkgPath() == "testing"
}

// machineFields returns the fields of a struct that may contain a state machine. It skips the
// node.Env, through which other servers would be reachable.
func machineFields(v reflect.Value) (fields []reflect.Value) {
	for i := range v.NumField() {
		f := v.Field(i)
		switch f.Kind() {
		case reflect.Pointer, reflect.Interface, reflect.Struct:
		default:
			continue
		}
		if !f.CanAddr() || f.Type().Implements(reflect.TypeFor[node.Env]()) {
			continue
		}
		fields = append(fields, reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem())
	}
	return fields
}
