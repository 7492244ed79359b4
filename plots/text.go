package plots

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// clean replaces control characters and invalid UTF-8, which an SVG file must not contain.
func clean(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		if r == utf8.RuneError || r == '\uFFFE' || r == '\uFFFF' {
			return '?'
		}
		return r
	}, s)
	return strings.TrimSpace(s)
}

// words splits a text where a line may end. A number stays with its unit.
func words(s string) (all []string) {
	afterNumber := false
	for word := range strings.FieldsSeq(s) {
		isUnit := slices.Contains([]string{"µs", "ms", "s", "%"}, strings.TrimRight(word, ".,;:)"))
		if afterNumber && isUnit {
			all[len(all)-1] += " " + word
		} else {
			all = append(all, word)
		}
		last := word[len(word)-1]
		afterNumber = '0' <= last && last <= '9'
	}
	return all
}

// wrapToFit breaks a text into lines of a maximum width, if possible between words.
func wrapToFit(s string, style text.Style, width vg.Length) []string {
	var lines []string
	for paragraph := range strings.Lines(s) {
		line := ""
		for _, word := range words(clean(paragraph)) {
			joined := strings.TrimSpace(line + " " + word)
			if style.Width(joined) <= width {
				line = joined
				continue
			}
			if line != "" {
				lines = append(lines, line)
			}
			for word != "" && style.Width(word) > width {
				head := firstLineOf(word, style, width)
				lines = append(lines, head)
				word = word[len(head):]
			}
			line = word
		}
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// wordBreaks are the characters after which a word such as "crash,start=1s" is broken, if it must be.
const wordBreaks = ",;=-/(+"

// firstLineOf returns the beginning of a word that is wider than a line.
func firstLineOf(word string, style text.Style, width vg.Length) string {
	head := prefix(word, style, width)
	if i := strings.LastIndexAny(head, wordBreaks); i > 0 {
		return head[:i+1]
	}
	return head
}

// prefix returns the longest prefix of s that fits into width, but at least one character.
func prefix(s string, style text.Style, width vg.Length) string {
	end := 0
	for i, r := range s {
		next := i + utf8.RuneLen(r)
		if end > 0 && style.Width(s[:next]) > width {
			break
		}
		end = next
	}
	return s[:end]
}

// shorten cuts a text to a width and adds an ellipsis.
func shorten(s string, style text.Style, width vg.Length) string {
	if style.Width(s) <= width {
		return s
	}
	return strings.TrimSpace(prefix(s, style, width-style.Width("…"))) + "…"
}

// write draws one line of text that starts at a point on its baseline.
func write(c draw.Canvas, style text.Style, at vg.Point, line string) {
	// Gonum/plot confuses font size and ascent when it computes the baseline.
	at.Y -= style.Font.Size - style.FontExtents().Ascent
	c.FillText(style, at, line)
}

// thousands formats a count with commas: 20,000.
func thousands(n int) string {
	digits := strconv.Itoa(n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
