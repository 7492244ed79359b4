package sim

import (
	"strings"
	"unicode"
)

// caption returns a one-line description of an event, for diagrams that already show the event's
// time and machine.
func caption(e *Event) string {
	text := oneLine(e.action(" "))
	if e.Kind == Delivered && e.Duplicate {
		text += " (duplicate)"
	}
	return text
}

// oneLine replaces line breaks and other control characters with spaces, for use in line-oriented
// formats. It also replaces U+2028 and U+2029, because trace viewers are written in JavaScript,
// which treats them as line breaks.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, text)
}
