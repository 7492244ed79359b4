package wrap

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// IsWide reports whether r occupies a full square, as Chinese, Japanese and Korean characters do.
// See Unicode Standard Annex #11.
func IsWide(r rune) bool {
	kind := width.LookupRune(r).Kind()
	return kind == width.EastAsianWide || kind == width.EastAsianFullwidth
}

// Columns returns the width of text in a monospaced font, in which wide characters occupy two
// columns.
func Columns(text string) int {
	columns := 0
	for _, r := range text {
		columns++
		if IsWide(r) {
			columns++
		}
	}
	return columns
}

// SplitWide splits text before and after each wide character, because Chinese and Japanese have no
// spaces at which to break a line. Punctuation stays with the character that it belongs to.
func SplitWide(text string) (pieces []string) {
	start := 0
	var previous rune
	for i, r := range text {
		if i > 0 && mayBreakBetween(previous, r) {
			pieces = append(pieces, text[start:i])
			start = i
		}
		previous = r
	}
	return append(pieces, text[start:])
}

func mayBreakBetween(before, after rune) bool {
	opens := unicode.In(before, unicode.Ps, unicode.Pi) || strings.ContainsRune(`"'`, before)
	closes := unicode.In(after, unicode.Pe, unicode.Pf, unicode.Po, unicode.Lm, unicode.Mn)
	if opens || closes {
		return false
	}
	return IsWide(before) || IsWide(after)
}
