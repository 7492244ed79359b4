package names

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Truncate shortens text to at most limit characters, which must be at least 12. It replaces the
// middle with a checksum, as in "long va…#k3f9a…lue", so that different values look different. A
// quoted string has the same checksum wherever it appears, and whatever the limit.
func Truncate(text string, limit int) string {
	if len(text) <= limit || utf8.RuneCountInString(text) <= limit {
		return text
	}
	kept := limit - markerLength
	head, tail := headEnd(text, kept-kept/2), tailStart(text, kept/2)
	return text[:head] + marker(text, head, tail) + text[tail:]
}

// Quote returns text as a quoted string, after truncating it to limit characters.
func Quote(text string, limit int) string { return strconv.Quote(Truncate(text, limit)) }

// Contrast is like [Truncate], but always keeps the position at which text first differs from other.
// The limit must be at least 40.
func Contrast(text, other string, limit int) string {
	if text == other || utf8.RuneCountInString(text) <= limit {
		return Truncate(text, limit)
	}
	same := 0
	for same < min(len(text), len(other)) && text[same] == other[same] {
		same++
	}
	kept := limit - markerLength
	if same < headEnd(text, kept/2) || same >= tailStart(text, kept/2) {
		return Truncate(text, limit)
	}
	// The first and last characters show the kind of value, and close any quotes and brackets.
	const ends = 4
	context := (kept - 2*ends - 1) / 2
	head, tail := headEnd(text, ends), tailStart(text, ends)
	for !utf8.RuneStart(text[same]) && same > head {
		same--
	}
	from := max(head, tailStart(text[:same], context))
	to := min(tail, same+headEnd(text[same:], context))
	return text[:head] + marker(text, head, tail) + text[from:to] + "…" + text[tail:]
}

// headEnd returns the offset after the first count characters of text. It omits trailing
// backslashes, which would seem to escape the ellipsis.
func headEnd(text string, count int) (offset int) {
	for range count {
		_, size := utf8.DecodeRuneInString(text[offset:])
		offset += size
	}
	if trimmed := strings.TrimRight(text[:offset], `\`); trimmed != "" {
		return len(trimmed)
	}
	return offset
}

// tailStart returns the offset of the last count characters of text. It skips an escaped quote,
// which would seem to end a string.
func tailStart(text string, count int) int {
	offset := len(text)
	for range count {
		_, size := utf8.DecodeLastRuneInString(text[:offset])
		offset -= size
	}
	if offset > 0 && strings.HasPrefix(text[offset-1:], `\"`) {
		offset++
	}
	return offset
}

const (
	checksumDigits = 5
	markerLength   = checksumDigits + len("#") + 2 // two ellipses
)

// marker returns the replacement for text[from:to].
func marker(text string, from, to int) string {
	const digits = "0123456789abcdefghjkmnpqrstvwxyz" // Crockford's base 32
	sum := checksum(enclosingValue(text, from, to))
	var code [checksumDigits]byte
	for i := range code {
		code[i] = digits[sum%32]
		sum /= 32
	}
	return "…#" + string(code[:]) + "…"
}

// checksum returns the FNV-1a hash of text, mixed so that every bit depends on every byte.
func checksum(text string) uint64 {
	sum := uint64(14695981039346656037)
	for i := range len(text) {
		sum = (sum ^ uint64(text[i])) * 1099511628211
	}
	sum = (sum ^ sum>>32) * 0x9e3779b97f4a7c15
	return sum ^ sum>>32
}

// enclosingValue returns the contents of the quoted string that contains text[from:to], or all of
// text if there is no such string.
func enclosingValue(text string, from, to int) string {
	for start := 0; start < from; start++ {
		if text[start] != '"' {
			continue
		}
		literal, err := strconv.QuotedPrefix(text[start:])
		if err != nil {
			break
		}
		if start+len(literal) > to {
			// Another spelling of the same string is a different text, so it needs its own checksum.
			if value, _ := strconv.Unquote(literal); strconv.Quote(value) == literal {
				return value
			}
			break
		}
		start += len(literal) - 1
	}
	return text
}

// Labels keeps the labels in one figure distinct, where there is no space for a checksum. It maps
// each shortened label to the full texts that it stands for.
type Labels map[string][]string

// Distinct returns short, which is full with its end replaced by an ellipsis. If a different text
// already has that label, it replaces the last characters of short with a number, as in "val…#2".
func (l Labels) Distinct(full, short string) string {
	if short == full {
		return short
	}
	// The number replaces two characters, so labels that differ only in those share a sequence of numbers.
	runes := []rune(strings.TrimSuffix(strings.TrimSuffix(short, "…"), "..."))
	stem := string(runes[:max(0, len(runes)-2)])
	if !slices.Contains(l[short], full) {
		l[short] = append(l[short], full)
	}
	if l[short][0] == full {
		return short
	}
	numbered := stem + "…#"
	if !slices.Contains(l[numbered], full) {
		l[numbered] = append(l[numbered], full)
	}
	return fmt.Sprint(numbered, slices.Index(l[numbered], full)+2)
}
