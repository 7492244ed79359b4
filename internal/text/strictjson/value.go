// Package strictjson parses hand-written JSON with encoding/json/v2, and words its errors for users.
// [Decode] fills in a Go value and names the invalid field. [Parse] returns a [Value], whose members
// record their position in the file.
package strictjson

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
)

// Value is a valid JSON value with no surrounding white space.
type Value struct {
	Text []byte
	At   int // offset in the file
}

// Member is a key-value pair in a JSON object.
type Member struct {
	Name  string
	At    int // offset of the name in the file
	Value Value
}

// Errors returned by Parse. Any other error from Parse wraps a *json.SyntaxError.
var (
	ErrTruncated = errors.New("ends in the middle")
	ErrTrailing  = errors.New("there is more text after the end")
)

const space = " \t\r\n"

// Parse returns the JSON value in file, or an error unless the file contains exactly one valid
// value.
func Parse(file []byte) (Value, error) {
	text := bytes.TrimLeft(file, space)
	if json.Valid(text) {
		return Value{bytes.TrimRight(text, space), len(file) - len(text)}, nil
	}
	d := json.NewDecoder(bytes.NewReader(file))
	err := d.Decode(new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return Value{}, Errorf(max(int(syntax.Offset)-1, 0), "%w", err)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return Value{}, Errorf(len(file), "%w", ErrTruncated)
	}
	return Value{}, Errorf(len(file)-len(bytes.TrimLeft(file[d.InputOffset():], space)), "%w", ErrTrailing)
}

// IsNull reports whether the value is null.
func (v Value) IsNull() bool { return v.Text[0] == 'n' }

// Items returns the elements of an array, or an error if v is not an array.
func (v Value) Items() ([]Value, error) {
	if v.Text[0] != '[' {
		return nil, Errorf(v.At, "%.40s is not an array", v.Text)
	}
	var items []Value
	for d := v.open(); d.PeekKind() != jsontext.KindEndArray; {
		item, err := v.next(d)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

// Members returns the members of an object in file order. It returns an error if v is not an object
// or contains a duplicate key.
func (v Value) Members() ([]Member, error) {
	if v.Text[0] != '{' {
		return nil, Errorf(v.At, "%.40s is not an object", v.Text)
	}
	var members []Member
	for d := v.open(); d.PeekKind() != jsontext.KindEndObject; {
		key, err := d.ReadValue()
		if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return nil, Errorf(v.At+int(e.ByteOffset), "%w", explain(v.Text, err))
		}
		m := Member{Name: d.StackPointer().LastToken(), At: v.At + int(d.InputOffset()) - len(key)}
		if m.Value, err = v.next(d); err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	return members, nil
}

// open returns a decoder that is positioned after the opening bracket or brace of v.
func (v Value) open() *jsontext.Decoder {
	d := jsontext.NewDecoder(bytes.NewBuffer(v.Text), jsontext.AllowInvalidUTF8(true))
	_, _ = d.ReadToken() // already validated by Parse
	return d
}

// next reads a value from d, which must have been returned by v.open.
func (v Value) next(d *jsontext.Decoder) (Value, error) {
	var text jsontext.Value
	err := readRaw(d, &text)
	return Value{text, v.At + int(d.InputOffset()) - len(text)}, err
}
