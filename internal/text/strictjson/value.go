// Package strictjson parses hand-written JSON. Unlike encoding/json, it rejects duplicate keys and
// trailing data, and its errors include their position in the file.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Value is a valid JSON value with no surrounding white space. Text is a subslice of the original
// file.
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
	return v.split(), nil
}

// Members returns the members of an object in file order. It returns an error if v is not an object
// or contains a duplicate key.
func (v Value) Members() ([]Member, error) {
	if v.Text[0] != '{' {
		return nil, Errorf(v.At, "%.40s is not an object", v.Text)
	}
	parts := v.split()
	members := make([]Member, 0, len(parts)/2)
	seen := make(map[string]bool)
	for i := 0; i < len(parts); i += 2 {
		m := Member{parts[i].unquote(), parts[i].At, parts[i+1]}
		if seen[m.Name] {
			return nil, Errorf(m.At, "%s: duplicate key", m.Name)
		}
		seen[m.Name] = true
		members = append(members, m)
	}
	return members, nil
}

// split returns the elements of an array, or the alternating keys and values of an object.
func (v Value) split() (parts []Value) {
	start, depth := 1, 0
	for i := 1; i < len(v.Text); i++ {
		switch c := v.Text[i]; {
		case c == '"':
			for i++; v.Text[i] != '"'; i++ {
				if v.Text[i] == '\\' {
					i++
				}
			}
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && (c == ',' || c == ':' || i == len(v.Text)-1):
			if part := bytes.TrimLeft(v.Text[start:i], space); len(part) > 0 {
				parts = append(parts, Value{bytes.TrimRight(part, space), v.At + i - len(part)})
			}
			start = i + 1
		}
	}
	return parts
}

// unquote decodes a JSON string.
func (v Value) unquote() string {
	if bytes.IndexByte(v.Text, '\\') < 0 && utf8.Valid(v.Text) {
		return string(v.Text[1 : len(v.Text)-1])
	}
	var text string
	_ = json.Unmarshal(v.Text, &text) // already validated by Parse
	return text
}

// Any decodes v in the same way that json.Unmarshal decodes into an interface value, except that
// numbers become json.Number.
func (v Value) Any() (decoded any, err error) {
	switch v.Text[0] {
	case '{':
		members, err := v.Members()
		object := make(map[string]any, len(members))
		for i := 0; i < len(members) && err == nil; i++ {
			object[members[i].Name], err = members[i].Value.Any()
		}
		return object, err
	case '[':
		items := v.split()
		list := make([]any, len(items))
		for i := 0; i < len(items) && err == nil; i++ {
			list[i], err = items[i].Any()
		}
		return list, err
	case '"':
		return v.unquote(), nil
	case 't', 'f':
		return v.Text[0] == 't', nil
	case 'n':
		return nil, nil
	}
	return json.Number(v.Text), nil
}

// CheckSurrogates returns an error if v contains an unpaired UTF-16 surrogate. Decoding replaces
// every unpaired surrogate with U+FFFD, which could make two different values equal.
func (v Value) CheckSurrogates() error {
	const escape = len(`\uFFFF`)
	unit := func(at int) rune {
		if at+escape > len(v.Text) || v.Text[at] != '\\' || v.Text[at+1] != 'u' {
			return 0
		}
		n, _ := strconv.ParseUint(string(v.Text[at+2:at+escape]), 16, 16) // already validated by Parse
		return rune(n)
	}
	for at := 0; at < len(v.Text); at++ {
		if v.Text[at] != '\\' {
			continue
		}
		switch r := unit(at); {
		case !utf16.IsSurrogate(r):
			at++ // skip the escaped character
		case utf16.DecodeRune(r, unit(at+escape)) == utf8.RuneError:
			return fmt.Errorf("%s is an unpaired UTF-16 surrogate", v.Text[at:at+escape])
		default:
			at += 2*escape - 1
		}
	}
	return nil
}
