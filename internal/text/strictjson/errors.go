package strictjson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
)

// MistypedError describes a value with the wrong JSON type.
type MistypedError struct {
	Field string // path such as "queues.name", or empty for the top-level value
	Got   string // such as "array" or "number 1.5"
	Want  string // see [Wanted]
}

func (e MistypedError) Error() string {
	if e.Field == "" {
		return fmt.Sprintf("got a JSON %s; want %s", e.Got, e.Want)
	}
	return fmt.Sprintf("%s: a JSON %s is not allowed here; want %s", e.Field, e.Got, e.Want)
}

// offsetError annotates an error with a byte offset in the file.
type offsetError struct {
	error
	at int
}

func (e offsetError) Unwrap() error { return e.error }

// Errorf returns an error annotated with a byte offset in the file. If it wraps an error that
// already has an offset, the inner offset is kept because it is more precise.
func Errorf(at int, format string, arguments ...any) error {
	err := fmt.Errorf(format, arguments...)
	if _, ok := errors.AsType[offsetError](err); ok {
		return err
	}
	return offsetError{err, at}
}

// Position returns the one-based line and column at which err occurred in file, or zeros if err has
// no offset.
func Position(file []byte, err error) (line, column int) {
	e, ok := errors.AsType[offsetError](err)
	if !ok {
		return 0, 0
	}
	before := file[:min(e.at, len(file))]
	return 1 + bytes.Count(before, []byte("\n")), len(before) - bytes.LastIndexByte(before, '\n')
}

// PositionError is an error with the one-based line and column at which it occurred. A caller that
// parsed a value from within a larger file can use it to correct or omit the position.
type PositionError struct {
	Line, Column int
	Err          error
}

func (e PositionError) Error() string {
	return fmt.Sprintf("line %d, column %d: %v", e.Line, e.Column, e.Err)
}

func (e PositionError) Unwrap() error { return e.Err }

// DecodesItself reports whether *t implements json.Unmarshaler or encoding.TextUnmarshaler.
func DecodesItself(t reflect.Type) bool {
	return hasMethod[json.Unmarshaler](t) || hasMethod[encoding.TextUnmarshaler](t)
}

func hasMethod[Interface any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[Interface]())
}

// Wanted describes the JSON value expected for type t, such as "a number", for use in error
// messages.
func Wanted(t reflect.Type) string {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return Wanted(t.Elem())
	case kind == reflect.Bool:
		return "true or false"
	case kind == reflect.Int64 && DecodesItself(t): // a duration
		return `a string, such as "20ms"`
	case DecodesItself(t):
		return "a string"
	case kind == reflect.Int || kind == reflect.Int64:
		return "a whole number"
	case kind == reflect.Uint64 || kind == reflect.Uint32:
		return "a whole number that is not negative"
	case kind == reflect.Uint8:
		return "a whole number from 0 to 255"
	case kind == reflect.Float64:
		return "a number"
	case kind == reflect.Slice:
		return "a list"
	case kind == reflect.Struct || kind == reflect.Map:
		return "an object"
	}
	return "a string"
}
