package strictjson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
)

// ErrMistyped is wrapped by errors about a value with the wrong JSON type.
var ErrMistyped = errors.New("is not allowed here")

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
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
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
