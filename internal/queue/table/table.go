package table

import (
	"encoding/binary"
	"slices"
)

// Field is a named entry in a table.
type Field struct {
	Name string
	Value
}

// maxDepth limits how deeply tables and arrays may be nested.
const maxDepth = 64

// Cut decodes the length-prefixed table at the start of b, and returns its fields in order and the
// remainder of b. The values alias b. If the table is malformed, ok is false.
func Cut(b []byte) (fields []Field, rest []byte, ok bool) {
	content, rest, ok := cutLong(b)
	if !ok {
		return nil, nil, false
	}
	fields, ok = Parse(content)
	return fields, rest, ok
}

// Parse is like [Cut], but decodes a table that has no length prefix and fills all of content.
func Parse(content []byte) (fields []Field, ok bool) {
	for len(content) > 0 {
		name, value, rest, ok := cutField(content, 0)
		if !ok {
			return nil, false
		}
		fields = append(fields, Field{string(name), value})
		content = rest
	}
	return fields, true
}

// Skip validates the length-prefixed table at the start of b and returns the remainder of b. Unlike
// [Cut], it does not return the fields.
func Skip(b []byte) (rest []byte, ok bool) {
	content, rest, ok := cutLong(b)
	for len(content) > 0 && ok {
		_, _, content, ok = cutField(content, 0)
	}
	return rest, ok
}

// Append appends a length-prefixed table of the given fields to b and returns the extended slice.
func Append(b []byte, fields ...Field) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	for _, f := range fields {
		b = append(append(b, byte(len(f.Name))), f.Name...)
		b = append(append(b, f.Type), f.Raw...)
	}
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	return b
}

// Find returns the value of the first field with the given name, and reports whether there is such
// a field.
func Find(fields []Field, name string) (v Value, ok bool) {
	i := slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
	if i < 0 {
		return Value{}, false
	}
	return fields[i].Value, true
}

func cutField(b []byte, depth int) (name []byte, value Value, rest []byte, ok bool) {
	if len(b) == 0 || len(b)-1 < int(b[0]) {
		return nil, Value{}, nil, false
	}
	end := 1 + int(b[0])
	value, rest, ok = cutValue(b[end:], depth)
	return b[1:end], value, rest, ok
}

// cutLong splits off a byte string that has a 32-bit length prefix.
func cutLong(b []byte) (content, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n := binary.BigEndian.Uint32(b)
	if uint64(n) > uint64(len(b)-4) {
		return nil, nil, false
	}
	return b[4 : 4+n : 4+n], b[4+n:], true
}
