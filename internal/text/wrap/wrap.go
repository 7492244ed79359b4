// Package wrap breaks plain text into lines.
package wrap

import (
	"strings"
	"unicode/utf8"
)

// Lines breaks text at white space into lines of at most width characters. A word that is longer
// than width occupies a line by itself, and a percent sign stays with the preceding word, as in
// "10 %". Lines always returns at least one line, which is empty if text contains no words.
func Lines(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range words(text) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width:
			lines = append(lines, line)
			line = word
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

// Indented is like Lines, but starts every line with indent, which counts towards width.
func Indented(text, indent string, width int) []string {
	lines := Lines(text, width-utf8.RuneCountInString(indent))
	for i, line := range lines {
		lines[i] = indent + line
	}
	return lines
}

// words splits text into the pieces between which a line may break.
func words(text string) []string {
	var words []string
	for word := range strings.FieldsSeq(text) {
		if last := len(words) - 1; last >= 0 && strings.HasPrefix(word, "%") {
			words[last] += " " + word
		} else {
			words = append(words, word)
		}
	}
	return words
}
