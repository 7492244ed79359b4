// Package intflag makes the integer flags of packages flag and pflag read zero-padded numbers as decimal.
package intflag

import (
	"flag"
	"regexp"
)

// Decimal wraps the value of an integer flag, which would otherwise read a number with a leading zero
// as octal. Zero-padded numbers are common in shell loops and job arrays.
type Decimal struct{ flag.Value }

var zeroPadded = regexp.MustCompile(`^([+-]?)0[0_]*(\d[\d_]*)$`)

// Set implements flag.Value.
func (d *Decimal) Set(text string) error {
	return d.Value.Set(zeroPadded.ReplaceAllString(text, "$1$2"))
}

// String implements flag.Value. Package flag calls it on the zero value to recognise a default.
func (d *Decimal) String() string {
	if d.Value == nil {
		return "0"
	}
	return d.Value.String()
}

// Get implements flag.Getter.
func (d *Decimal) Get() any {
	if getter, ok := d.Value.(flag.Getter); ok {
		return getter.Get()
	}
	return nil
}

// Type implements pflag.Value.
func (d *Decimal) Type() string {
	if typed, ok := d.Value.(interface{ Type() string }); ok {
		return typed.Type()
	}
	return "int"
}
