package userfile

import (
	"errors"
	"fmt"
)

// lineError annotates an error with a line number.
type lineError struct {
	line int
	err  error
}

func (e lineError) Error() string { return fmt.Sprintf("line %d: %v", e.line, e.err) }
func (e lineError) Unwrap() error { return e.err }
func (e lineError) Line() int     { return e.line }

// Errorf returns an error for the given one-based line of a file. The message starts with the line
// number.
func Errorf(line int, format string, arguments ...any) error {
	return lineError{line, fmt.Errorf(format, arguments...)}
}

// LineOf returns the line number from the first error in err's chain that has a Line method, or 0
// if there is no such error.
func LineOf(err error) int {
	var located interface{ Line() int }
	if errors.As(err, &located) {
		return located.Line()
	}
	return 0
}
