package names

import (
	"encoding/hex"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ReplaceControls replaces each control character in text, except for those in keep, so that
// user-supplied text cannot send commands to a terminal.
func ReplaceControls(text, keep string, replacement rune) string {
	return strings.Map(func(r rune) rune {
		if isUnwantedControl(r, keep) {
			return replacement
		}
		return r
	}, text)
}

// EscapeControls is like ReplaceControls, but writes Go escape sequences such as \x1b.
func EscapeControls(text, keep string) string {
	var b strings.Builder
	for _, r := range text {
		if isUnwantedControl(r, keep) {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func isUnwantedControl(r rune, keep string) bool {
	return unicode.IsControl(r) && !strings.ContainsRune(keep, r)
}

// OneLine replaces control characters and Unicode line separators with spaces.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, text)
}

// EscapeBinary returns text unchanged if it is valid UTF-8, and as a labelled hexadecimal string
// otherwise. Histories need this form, because their files cannot contain arbitrary bytes.
func EscapeBinary(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	return "binary:" + hex.EncodeToString([]byte(text))
}
