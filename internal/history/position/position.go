// Package position has errors that refer to operations by their position in a history. The reader
// of a file turns the positions into lines.
package position

import (
	"errors"
	"fmt"
	"slices"
)

// Of is the position of an operation.
type Of struct {
	Noun   string // such as "operation" or "line"
	Number int    // counted from 1
}

// String returns the noun and the number.
func (o Of) String() string { return fmt.Sprint(o.Noun, " ", o.Number) }

// Errorf is fmt.Errorf for a message that has values of type Of.
func Errorf(format string, values ...any) error { return &message{format, values} }

type message struct {
	format string
	values []any
}

func (m *message) Error() string { return fmt.Errorf(m.format, m.values...).Error() }
func (m *message) Unwrap() error { return errors.Unwrap(fmt.Errorf(m.format, m.values...)) }

// Line returns the first line that the message names, or 0.
func (m *message) Line() int {
	for _, value := range m.values {
		if p, ok := value.(Of); ok && p == Line(p.Number) {
			return p.Number
		}
	}
	return 0
}

// InFile returns an error of Errorf with the lines of its operations, and any other error
// unchanged. If lines is nil, each operation is one line.
func InFile(err error, lines []int) error {
	m, is := err.(*message)
	if !is {
		return err
	}
	values := slices.Clone(m.values)
	for i, value := range values {
		switch value := value.(type) {
		case error:
			values[i] = InFile(value, lines)
		case Of:
			if lines == nil {
				values[i] = Of{"line", value.Number}
			} else if value.Number >= 1 && value.Number <= len(lines) {
				values[i] = Of{"line", lines[value.Number-1]}
			}
		}
	}
	return &message{m.format, values}
}

// Operation returns the position of the operation with an index.
func Operation(index int) Of { return Of{"operation", index + 1} }

// Transaction returns the position of the transaction with an index.
func Transaction(index int) Of { return Of{"transaction", index + 1} }

// Line returns the position of a line, counted from 1.
func Line(number int) Of { return Of{"line", number} }
