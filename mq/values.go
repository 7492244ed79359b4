package mq

import (
	"slices"
	"strings"
)

// SetValue stores a value under a name, for programs in front of the queue that have a
// state of their own, such as retained messages of MQTT. A value with the name of a queue
// is deleted together with the queue.
//
// Errors: ErrBadName, ErrTooLarge.
type SetValue struct {
	change
	Name  string
	Value []byte // at most MaxMessageBytes; an empty one deletes it
}

// FindValues asks for the values whose names match a filter, in the order of their names.
//
// Errors: ErrBadPattern.
type FindValues struct {
	question
	Filter string // as for an exchange of type MQTT, but wildcards match every name
	After  string // only values with greater names
}

// NamedValue is a stored value.
type NamedValue struct {
	Name  string
	Value []byte
}

// FoundValues is the answer to FindValues.
type FoundValues struct {
	Values []NamedValue
	// More tells that there are further ones, which didn't fit. Ask again with After.
	More bool
}

// storedValue is a value with its name.
type storedValue struct {
	name      string
	value     []byte
	startsRun bool      // a run
	run       *valueRun // of the last snapshot; nil if the value is newer
}

func (v *storedValue) getName() string { return v.name }

func (c SetValue) kind() kind   { return kindSetValue }
func (c FindValues) kind() kind { return kindFindValues }

func (c SetValue) appendTo(b []byte) []byte   { return appendBytes(appendBytes(b, c.Name), c.Value) }
func (c FindValues) appendTo(b []byte) []byte { return appendBytes(appendBytes(b, c.Filter), c.After) }

// Result decodes the answer.
func (c SetValue) Result(response []byte) error { return readDone(response) }

// Result decodes the answer.
func (c FindValues) Result(response []byte) (FoundValues, error) {
	r, err := readResponse(response)
	if err != nil {
		return FoundValues{}, err
	}
	found := FoundValues{More: r.bool()}
	for len(r.rest) > 0 {
		found.Values = append(found.Values, NamedValue{Name: r.string(), Value: r.bytes()})
	}
	return found, r.finish()
}

func (m *Machine) applySetValue(c SetValue) ([]byte, *Error) {
	if err := checkName("Name", c.Name); err != nil {
		return nil, err
	}
	if len(c.Value) > MaxMessageBytes {
		return nil, errorf(ErrTooLarge, "Value: must have at most %d bytes", MaxMessageBytes)
	}
	delete(m.valueContents, c.Name)
	known, ok := m.values.get(c.Name)
	switch value := slices.Clone(c.Value); {
	case len(value) == 0 && ok:
		m.values.remove(c.Name)
	case ok:
		known.value, known.run = value, nil
	case len(value) > 0:
		m.values.add(newValue(c.Name, value))
	}
	return doneResponse, nil
}

func (m *Machine) applyFindValues(c FindValues) ([]byte, *Error) {
	return m.findValues(c, MaxAnswerBytes, func(value []byte) []byte { return value })
}

// findValues answers with a part of each value, until the answer has so many bytes.
func (m *Machine) findValues(c FindValues, bytes int, part func(value []byte) []byte) ([]byte, *Error) {
	if err := checkFilter(c.Filter); err != nil {
		return nil, err
	}
	response := []byte{0, 0}            // no refusal, and no more values
	bytes = max(bytes, len(response)+1) // for at least one value
	first, end := c.bounds()
	for r := range m.values.from(first) {
		if r.name >= end {
			break
		}
		if !matchLevels(c.Filter, r.name) {
			continue
		}
		if len(response) >= bytes {
			response[1] = 1
			break
		}
		response = appendBytes(appendBytes(response, r.name), part(r.value))
	}
	return response, nil
}

func (m *Machine) restoreValues(r *bodyReader, count uint64) bool {
	for previous := ""; count > 0; count-- {
		x := newValue(string(r.bytes()), r.bytes())
		if checkName("", x.name) != nil || x.name <= previous || len(x.value) == 0 || len(x.value) > MaxMessageBytes {
			return false
		}
		m.values.add(x)
		previous = x.name
	}
	return true
}

// bounds returns the range of the names after c.After that begin with the filter's text before its
// first wildcard.
func (c FindValues) bounds() (first, end string) {
	prefix, end := c.Filter, c.Filter+"\x00"
	if i := strings.IndexAny(c.Filter, "+#"); i >= 0 {
		prefix, end = strings.TrimSuffix(c.Filter[:i], "/"), c.Filter[:i]+"\xff" // a/# also matches a
	}
	return max(prefix, c.After+"\x00"), end
}
