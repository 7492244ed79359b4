// Package peek looks into the fields of a handler, for what the handler doesn't report itself.
package peek

import (
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"quorumlab/node"
	"quorumlab/rsm"
)

// StateRunes limits the description of a server's state.
const StateRunes = 400

// State describes the state of a server in one line: the result of its String method, or its
// fields. For fields with many values it only gives their number. It leaves out pointers, because
// addresses differ from run to run.
func State(h node.Handler) string {
	text := ""
	if s, ok := h.(fmt.Stringer); ok {
		text = fmt.Sprint(s) // it survives a panic in String
	} else {
		text = fields(reflect.Indirect(reflect.ValueOf(h)))
	}
	if text == "" {
		return fmt.Sprintf("unknown; write a method String for %T", h)
	}
	if utf8.RuneCountInString(text) > StateRunes {
		text = string([]rune(text)[:StateRunes]) + "..."
	}
	return text
}

// fields lists the fields of a struct with their names.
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

// machineDepth is how many fields deep Machine looks. Four are usual: handler, executor,
// sessions, state machine.
const machineDepth = 6

// Machine finds the state machine that a handler replicates among its fields, or nil. Every
// replicated service has one. Many don't report how much of a log they have applied, and some
// have no log.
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
			if v.Kind() == reflect.Struct {
				next = append(next, machineFields(v)...)
			}
		}
		level = next
	}
	return nil
}

// machineFields returns the fields of a struct that may lead to a state machine. It skips the
// environment, which leads to other servers.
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
