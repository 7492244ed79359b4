package names

import (
	"errors"
	"fmt"
)

// fieldError reports an invalid value for a field or flag.
type fieldError struct {
	field string
	err   error
}

func (e fieldError) Error() string { return e.field + ": " + e.err.Error() }
func (e fieldError) Unwrap() error { return e.err }

// Errorf returns an error about the value of the named field. The message starts with the field
// name and a colon.
func Errorf(field, format string, arguments ...any) error {
	return fieldError{field, fmt.Errorf(format, arguments...)}
}

// FieldOf returns the field name from the outermost error in err's chain that was created by
// [Errorf], or "" if there is no such error.
func FieldOf(err error) string {
	e, _ := errors.AsType[fieldError](err)
	return e.field
}
