package sim

import (
	"strings"
	"unicode"
)

// caption describes an event in one line, for pictures that already show its time and
// machine.
func caption(e *Event) string {
	text := oneLine(e.action(" "))
	if e.Kind == Delivered && e.Duplicate {
		text += " (duplicate)"
	}
	return text
}

// oneLine replaces line breaks and other control characters with spaces, for formats
// that are based on lines. JavaScript, in which trace viewers are written, also treats
// two Unicode separators as line breaks.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, text)
}
