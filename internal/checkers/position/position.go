// Package position provides errors that refer to operations by their position in a history. Code
// that reads a history from a file can then convert those positions to line numbers.
package position

import (
	"errors"
	"fmt"
	"slices"
)

// Of identifies an operation in an error message, such as "operation 3" or "line 12".
type Of struct {
	Noun   string // such as "operation" or "line"
	Number int    // 1-based
}

// String returns the noun followed by the number.
func (o Of) String() string { return fmt.Sprint(o.Noun, " ", o.Number) }

// Errorf is like [fmt.Errorf], but retains its arguments so that [InFile] can later rewrite any
// [Of] values.
func Errorf(format string, values ...any) error { return &message{format, values} }

type message struct {
	format string
	values []any
}

func (m *message) Error() string { return fmt.Errorf(m.format, m.values...).Error() }
func (m *message) Unwrap() error { return errors.Unwrap(fmt.Errorf(m.format, m.values...)) }

// Line returns the first line number that the message refers to, or 0 if there is none.
func (m *message) Line() int {
	for _, value := range m.values {
		if p, ok := value.(Of); ok && p == Line(p.Number) {
			return p.Number
		}
	}
	return 0
}

// InFile rewrites an error created by [Errorf] so that it refers to line numbers, where lines[i] is
// the line of operation i. If lines is nil, each operation is assumed to occupy one line. Other
// errors are returned unchanged.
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

// Operation returns the position of the operation at the given 0-based index.
func Operation(index int) Of { return Of{"operation", index + 1} }

// Transaction returns the position of the transaction at the given 0-based index.
func Transaction(index int) Of { return Of{"transaction", index + 1} }

// Line returns the position for the given 1-based line number.
func Line(number int) Of { return Of{"line", number} }
