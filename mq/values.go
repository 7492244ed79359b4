package mq

import (
	"slices"
	"strings"
)

// SetValue stores a named value. It lets protocol front ends replicate their own state, such as
// MQTT retained messages. A value that has the same name as a queue is deleted when the queue is
// deleted.
//
// Errors: ErrBadName, ErrTooLarge.
type SetValue struct {
	change
	Name  string
	Value []byte // at most MaxMessageBytes long; if empty, the value is deleted
}

// FindValues returns the stored values whose names match a filter, sorted by name.
//
// Errors: ErrBadPattern.
type FindValues struct {
	question
	Filter string // MQTT topic filter, except that wildcards also match names starting with $
	After  string // return only names that sort after this one
}

// NamedValue is a stored value and its name.
type NamedValue struct {
	Name  string
	Value []byte
}

// FoundValues is the result of [FindValues].
type FoundValues struct {
	Values []NamedValue
	// More reports whether additional values matched but did not fit in the response. To fetch
	// them, repeat the command with After set to the last name returned.
	More bool
}

// storedValue is a value stored by SetValue.
type storedValue struct {
	name      string
	value     []byte
	startsRun bool      // whether this value starts a new valueRun
	run       *valueRun // the snapshot encoding that contains this value; nil if the value has changed since
}

func (v *storedValue) getName() string { return v.name }

func (c SetValue) kind() kind   { return kindSetValue }
func (c FindValues) kind() kind { return kindFindValues }

func (c SetValue) appendTo(b []byte) []byte   { return appendBytes(appendBytes(b, c.Name), c.Value) }
func (c FindValues) appendTo(b []byte) []byte { return appendBytes(appendBytes(b, c.Filter), c.After) }

// Result decodes the response to the command.
func (c SetValue) Result(response []byte) error { return readDone(response) }

// Result decodes the response to the command.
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

func (c SetValue) check() *Error {
	if err := checkName("Name", c.Name); err != nil {
		return err
	}
	if len(c.Value) > MaxMessageBytes {
		return errorf(ErrTooLarge, "Value: must have at most %d bytes", MaxMessageBytes)
	}
	return nil
}

func (m *Machine) applySetValue(c SetValue) ([]byte, *Error) {
	if err := c.check(); err != nil {
		return nil, err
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

// findValues builds a response containing part(value) for each matching value, stopping once the
// response reaches the given number of bytes.
func (m *Machine) findValues(c FindValues, bytes int, part func(value []byte) []byte) ([]byte, *Error) {
	if err := checkFilter(c.Filter); err != nil {
		return nil, err
	}
	response := []byte{0, 0}            // status OK, More = false
	bytes = max(bytes, len(response)+1) // always return at least one value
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

// bounds returns the range of names that need to be scanned: those that sort after c.After and
// start with the filter's literal prefix.
func (c FindValues) bounds() (first, end string) {
	prefix, end := c.Filter, c.Filter+"\x00"
	if i := strings.IndexAny(c.Filter, "+#"); i >= 0 {
		prefix, end = strings.TrimSuffix(c.Filter[:i], "/"), c.Filter[:i]+"\xff" // "a/#" also matches "a"
	}
	return max(prefix, c.After+"\x00"), end
}
