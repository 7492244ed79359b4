package notation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
)

// Scanner reads JSON or EDN values from Text, decoding only the values that the caller requests.
// The first error is stored in Err and ends the scan, after which methods return zero values.
type Scanner struct {
	Text []byte
	Err  error
	at   int
}

func (s *Scanner) fail(want string) {
	if s.Err == nil {
		s.Err = fmt.Errorf("%q is not %s", Excerpt(s.Text[min(s.at, len(s.Text)):]), want)
		s.at = len(s.Text)
	}
}

// next skips whitespace, commas and comments, and returns the next byte without consuming it, or 0
// at the end of the text. EDN treats commas as whitespace.
func (s *Scanner) next() byte {
	for ; s.at < len(s.Text); s.at++ {
		switch c := s.Text[s.at]; c {
		case ' ', '\t', '\n', '\r', ',':
		case ';': // an EDN comment extends to the end of the line
			end := bytes.IndexByte(s.Text[s.at:], '\n')
			if end < 0 {
				end = len(s.Text) - s.at - 1
			}
			s.at += end
		default:
			return c
		}
	}
	return 0
}

// Object reads an object and calls field with each field name. The callback must consume the
// field's value. Null is treated as an empty object.
func (s *Scanner) Object(field func(name []byte)) {
	if s.null() {
		return
	}
	if s.next() != '{' {
		s.fail("an object")
		return
	}
	for s.at++; s.Err == nil; {
		if s.next() == '}' {
			s.at++
			return
		}
		name := s.Raw()
		if len(name) > 1 && name[0] == '"' {
			name = name[1 : len(name)-1]
			if s.next() != ':' {
				s.fail("a colon, which must follow a field name")
				return
			}
			s.at++
		} else {
			name = bytes.TrimPrefix(name, []byte(":"))
		}
		field(name)
	}
}

// List reads a list and calls item for each element. The callback must consume the element. Null is
// treated as an empty list.
func (s *Scanner) List(item func()) {
	if s.null() {
		return
	}
	if c := s.next(); c != '[' && c != '(' {
		s.fail("a list")
		return
	}
	for s.at++; s.Err == nil; {
		if c := s.next(); c == ']' || c == ')' {
			s.at++
			return
		}
		item()
	}
}

// AtEnd reports whether the scanner has reached the end of the text or encountered an error.
func (s *Scanner) AtEnd() bool { return s.next() == 0 || s.Err != nil }

// Offset returns the scanner's current byte offset in Text.
func (s *Scanner) Offset() int { return s.at }

func (s *Scanner) null() bool {
	if c := s.next(); c != 'n' {
		return false
	}
	start := s.at
	if word := string(s.Raw()); word == "null" || word == "nil" {
		return true
	}
	s.at = start
	return false
}

// Raw consumes the next value, which may be a list or an object, and returns its undecoded text.
func (s *Scanner) Raw() []byte {
	s.next()
	start, depth, tags := s.at, 0, 0
	for s.at < len(s.Text) {
		c := s.Text[s.at]
		if c != '#' {
			tags = 0
		}
		switch c {
		case '"':
			s.skipText()
		case '{', '[', '(':
			depth++
			s.at++
			if depth > MaxDepth {
				s.Err, s.at = errTooDeep, len(s.Text)
			}
		case '}', ']', ')':
			if depth == 0 {
				s.fail("a value")
				return nil
			}
			depth--
			s.at++
		case '#': // an EDN tag, a set, or a Clojure-specific form
			rest := s.Text[s.at:]
			tags++
			if tags > MaxDepth {
				s.Err, s.at = errTooDeep, len(s.Text)
				return nil
			}
			if bytes.HasPrefix(rest, []byte("#<")) {
				s.at += max(bytes.IndexByte(rest, '>'), 0) + 1
				break
			}
			s.skipWord()
			if isTag(rest) && s.at < len(s.Text) {
				s.next()
				continue
			}
		default:
			s.skipWord()
		}
		if depth == 0 {
			return s.Text[start:min(s.at, len(s.Text))]
		}
		s.skipIntegers()
		s.next()
	}
	s.fail("a complete value")
	return nil
}

var inIntegers = [256]bool{' ': true, ',': true, '0': true, '1': true, '2': true, '3': true, '4': true, '5': true, '6': true, '7': true, '8': true, '9': true}

// skipIntegers quickly skips a run of complete integers and their separators, which make up most of
// a long history.
func (s *Scanner) skipIntegers() {
	end := s.at
	for end < len(s.Text) && inIntegers[s.Text[end]] {
		end++
	}
	for end > s.at && s.Text[end-1] >= '0' { // back up, because the trailing digits may start a longer token
		end--
	}
	s.at = end
}

func (s *Scanner) skipText() {
	for s.at++; s.at < len(s.Text); s.at++ {
		switch s.Text[s.at] {
		case '\\':
			s.at++
		case '"':
			s.at++
			return
		}
	}
	s.fail("a complete string")
}

// skipWord skips an unquoted token, such as a number, keyword or symbol.
func (s *Scanner) skipWord() {
	if s.Text[s.at] == '\\' && s.at+1 < len(s.Text) { // an EDN character literal
		s.at++
	}
	for s.at++; s.at < len(s.Text); s.at++ {
		switch s.Text[s.at] {
		case ' ', '\t', '\n', '\r', ',', '"', '{', '}', '[', ']', '(', ')':
			return
		}
	}
}

// Int reads a 64-bit integer. It returns 0 for null.
func (s *Scanner) Int() int64 {
	raw := s.Raw()
	if len(raw) == 4 && string(raw) == "null" || s.Err != nil {
		return 0
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil {
		s.Err = fmt.Errorf("%s is not a 64-bit integer", Excerpt(raw))
	}
	return n
}

// Word reads a string or keyword, and returns it without the quotes or leading colon. The result
// may alias s.Text.
func (s *Scanner) Word() []byte {
	raw := s.Raw()
	if len(raw) < 2 || raw[0] != '"' {
		return bytes.TrimPrefix(raw, []byte(":"))
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	var text string
	if err := json.Unmarshal(raw, &text); err != nil {
		s.Err = fmt.Errorf("%s is not a valid string", Excerpt(raw))
	}
	return []byte(text)
}
