// Package notation parses JSON and EDN incrementally, for histories that are too large to decode in
// one piece.
package notation

import (
	"bytes"
	"fmt"

	"quorumlab/internal/text/userfile"
)

// Limits on a single object or value.
const (
	MaxDepth = 100      // maximum nesting depth of brackets or tags
	MaxBytes = 64 << 20 // maximum size of the encoded text
)

var (
	errTooDeep = fmt.Errorf("brackets or tags are nested more than %d levels deep", MaxDepth)
	errTooLong = fmt.Errorf("the record that begins here is larger than %d MiB", MaxBytes>>20)
)

// Splitter splits a stream into its top-level objects, which may be enclosed in a list. If EDN is
// true, it also handles comments and character literals, and skips any tag before an object.
type Splitter struct {
	EDN bool
	// Line is the 1-based line number on which the most recent object starts.
	Line int

	passed int // number of newlines consumed so far
	lists  int // number of enclosing lists that are still open
}

// significant marks the bytes that Split must examine to find the end of an object.
var significant = [256]bool{'\n': true, '\\': true, '"': true, ';': true, '{': true, '[': true, '(': true, '}': true, ']': true, ')': true}

// Split is a [bufio.SplitFunc] that returns each top-level object as a token. Errors include the
// line number.
func (s *Splitter) Split(text []byte, atEnd bool) (advance int, object []byte, err error) {
	line, begin, start, depth := s.passed+1, 0, 0, 0
	inText, inComment := false, false
	lists := s.lists
	for i := 0; i < len(text); i++ {
		if depth > 0 { // fast path: skip bytes that cannot affect nesting
			for i+1 < len(text) && !significant[text[i]] {
				i++
			}
		}
		switch c := text[i]; {
		case depth > 0 && i-start > MaxBytes:
			return 0, nil, userfile.Errorf(begin, "%w", errTooLong)
		case c == '\n':
			line++
			inComment = false
		case inComment:
		case inText:
			switch c {
			case '\\':
				i++
				if i < len(text) && text[i] == '\n' {
					line++
				}
			case '"':
				inText = false
			}
		case depth == 0 && c == '{':
			begin = line
			start = i
			depth = 1
		case depth == 0 && s.EDN && c == '#': // skip an EDN tag
			for i+1 < len(text) && text[i+1] != '{' && text[i+1] != '\n' {
				i++
			}
		case s.EDN && c == ';':
			inComment = true
		case depth == 0 && (c == '[' || c == '('):
			lists++
			if lists > MaxDepth {
				return 0, nil, userfile.Errorf(line, "%w", errTooDeep)
			}
		case depth == 0 && (c == ']' || c == ')'):
			lists--
		case depth == 0 && bytes.IndexByte([]byte(" \t\r,"), c) >= 0:
		case depth == 0:
			return 0, nil, userfile.Errorf(line, "unexpected %q outside an object; want { ... }", Excerpt(text[i:]))
		case s.EDN && c == '\\':
			i++
		case c == '"':
			inText = true
		case c == '{' || c == '[' || c == '(':
			depth++
			if depth > MaxDepth {
				return 0, nil, userfile.Errorf(line, "brackets are nested more than %d levels deep", MaxDepth)
			}
		case c == '}' || c == ']' || c == ')':
			depth--
			if depth == 0 {
				s.Line = begin
				s.passed = line - 1
				s.lists = lists
				return i + 1, text[start : i+1], nil
			}
		}
	}
	switch {
	case !atEnd:
		return 0, nil, nil // request more data
	case depth > 0:
		return 0, nil, userfile.Errorf(begin, "unterminated object; the file may be truncated")
	case lists > 0:
		return 0, nil, userfile.Errorf(line, "unterminated list; the file may be truncated")
	case s.Line == 0:
		return 0, nil, userfile.Errorf(1, "the file has no operations")
	}
	return len(text), nil, nil
}

// Excerpt returns up to 20 characters from the first line of text, for use in error messages.
func Excerpt(text []byte) string {
	word, _, _ := bytes.Cut(text, []byte("\n"))
	runes := []rune(string(word[:min(len(word), 80)]))
	return string(runes[:min(len(runes), 20)])
}
