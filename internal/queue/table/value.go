package table

import (
	"encoding/binary"
	"math"
	"strconv"
	"time"
)

// Value is an encoded table value or array element.
type Value struct {
	Type byte
	Raw  []byte // encoded bytes that follow the type tag
}

// Type tags that this package refers to by name. Values of other types are passed through
// unchanged.
const (
	boolean   = 't'
	long      = 'l' // 64-bit integer
	longstr   = 'S'
	timestamp = 'T'
	nested    = 'F'
	array     = 'A'
	void      = 'V'
)

// widths maps each fixed-width type to its size in bytes.
var widths = map[byte]int{
	boolean: 1, 'b': 1, 'B': 1, 's': 2, 'u': 2, 'I': 4, 'i': 4, long: 8, 'L': 8,
	'f': 4, 'd': 8, 'D': 5, timestamp: 8, void: 0,
}

func cutValue(b []byte, depth int) (v Value, rest []byte, ok bool) {
	if len(b) == 0 || depth > maxDepth {
		return Value{}, nil, false
	}
	v.Type, b = b[0], b[1:]
	if width, fixed := widths[v.Type]; fixed {
		if len(b) < width {
			return Value{}, nil, false
		}
		v.Raw = b[:width:width]
		return v, b[width:], true
	}
	content, rest, ok := cutLong(b)
	if !ok {
		return Value{}, nil, false
	}
	v.Raw = b[: 4+len(content) : 4+len(content)]
	switch v.Type {
	case longstr, 'x':
		return v, rest, true
	case nested:
		for len(content) > 0 && ok {
			_, _, content, ok = cutField(content, depth+1)
		}
		return v, rest, ok
	case array:
		for len(content) > 0 && ok {
			_, content, ok = cutValue(content, depth+1)
		}
		return v, rest, ok
	}
	return Value{}, nil, false
}

// Bool returns a boolean Value.
func Bool(b bool) Value {
	if b {
		return Value{boolean, []byte{1}}
	}
	return Value{boolean, []byte{0}}
}

// Int returns a 64-bit integer Value.
func Int(n int64) Value { return Value{long, binary.BigEndian.AppendUint64(nil, uint64(n))} }

// Text returns a long string Value.
func Text(s string) Value {
	return Value{longstr, append(binary.BigEndian.AppendUint32(nil, uint32(len(s))), s...)}
}

// Time returns a timestamp Value, truncating t to whole seconds.
func Time(t time.Time) Value {
	return Value{timestamp, binary.BigEndian.AppendUint64(nil, uint64(t.Unix()))}
}

// Table returns a Value that holds a nested table.
func Table(fields ...Field) Value { return Value{nested, Append(nil, fields...)} }

// Array returns a Value that holds an array of the given values.
func Array(values ...Value) Value {
	b := make([]byte, 4)
	for _, v := range values {
		b = append(append(b, v.Type), v.Raw...)
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return Value{array, b}
}

// Bool returns v as a bool. If v is not a boolean, ok is false.
func (v Value) Bool() (b, ok bool) { return v.Type == boolean && v.Raw[0] != 0, v.Type == boolean }

// Text returns v as a string. If v is neither a string nor a byte array, ok is false.
func (v Value) Text() (s string, ok bool) {
	if v.Type != longstr && v.Type != 'x' {
		return "", false
	}
	return string(v.Raw[4:]), true
}

// Int returns v as an int64. If v is not an integer of some width, ok is false. Unsigned values
// must fit in 63 bits.
func (v Value) Int() (n int64, ok bool) {
	switch v.Type {
	case 'b':
		return int64(int8(v.Raw[0])), true
	case 'B':
		return int64(v.Raw[0]), true
	case 's':
		return int64(int16(binary.BigEndian.Uint16(v.Raw))), true
	case 'u':
		return int64(binary.BigEndian.Uint16(v.Raw)), true
	case 'I':
		return int64(int32(binary.BigEndian.Uint32(v.Raw))), true
	case 'i':
		return int64(binary.BigEndian.Uint32(v.Raw)), true
	case long, 'L':
		return int64(binary.BigEndian.Uint64(v.Raw)), true
	}
	return 0, false
}

// Table returns the fields of a nested table. If v is not a table, ok is false.
func (v Value) Table() (fields []Field, ok bool) {
	if v.Type != nested {
		return nil, false
	}
	fields, _, ok = Cut(v.Raw)
	return fields, ok
}

// Array returns the elements of an array. If v is not an array, ok is false.
func (v Value) Array() (values []Value, ok bool) {
	if v.Type != array {
		return nil, false
	}
	for content := v.Raw[4:]; len(content) > 0; {
		var x Value
		if x, content, ok = cutValue(content, 1); !ok {
			return nil, false
		}
		values = append(values, x)
	}
	return values, true
}

// TypeName returns RabbitMQ's name for v's type, or the type tag itself for uncommon types.
func (v Value) TypeName() string {
	switch v.Type {
	case longstr:
		return "longstr"
	case boolean:
		return "bool"
	case long, 'L':
		return "long"
	case 'I':
		return "signedint"
	}
	return string(v.Type)
}

// Void reports whether v has the void type, which marks a field that has no value.
func (v Value) Void() bool { return v.Type == void }

// String formats v for comparisons and error messages. Equal numbers produce the same string,
// regardless of their encoded width.
func (v Value) String() string {
	if n, ok := v.Int(); ok {
		return strconv.FormatInt(n, 10)
	}
	if s, ok := v.Text(); ok {
		return s
	}
	switch v.Type {
	case boolean:
		return strconv.FormatBool(v.Raw[0] != 0)
	case 'f':
		return strconv.FormatFloat(float64(math.Float32frombits(binary.BigEndian.Uint32(v.Raw))), 'g', -1, 64)
	case 'd':
		return strconv.FormatFloat(math.Float64frombits(binary.BigEndian.Uint64(v.Raw)), 'g', -1, 64)
	}
	return strconv.Quote(string(v.Type) + string(v.Raw))
}
