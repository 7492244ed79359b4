package historyfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/strictjson"
	"quorumlab/internal/text/userfile"
)

// JSONValue decodes a JSON value, representing numbers as json.Number.
func JSONValue(text []byte) (value any, err error) {
	err = strictjson.Decode(text, &value)
	return value, err
}

// syntaxError marks an error as being caused by invalid JSON.
type syntaxError struct{ error }

func (e syntaxError) Unwrap() error { return e.error }

// invalidJSON returns a syntax error for an object that starts on the given line. The error points
// to the line on which parsing failed.
func invalidJSON(line int, object []byte) error {
	at := 0
	if syntax, is := errors.AsType[*json.SyntaxError](json.Unmarshal(object, new(json.RawMessage))); is {
		at = max(int(syntax.Offset)-1, 0)
	}
	line += bytes.Count(object[:at], []byte("\n"))
	return syntaxError{userfile.Errorf(line, "invalid JSON at %q; check for missing commas, and use double quotes around field names and strings",
		notation.Excerpt(object[at:]))}
}

// relaxJSON overwrites comments and trailing commas with spaces, so that the text parses as strict
// JSON. It leaves other formats unchanged.
func relaxJSON(text []byte) {
	start := bytes.TrimSpace(text)
	if !jsonStart.Match(start[:min(len(start), 1<<12)]) || isEDN(start) {
		return
	}
	comma := -1 // index of the last comma, if only whitespace has followed it
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '#' || c == '/' {
			i += blankComment(text[i:])
			continue
		}
		if comma >= 0 && (c == '}' || c == ']') {
			text[comma] = ' '
		}
		switch c {
		case ' ', '\t', '\n':
		case ',':
			comma = i
		case '"':
			for i++; i < len(text) && text[i] != '"' && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			fallthrough
		default:
			comma = -1
		}
	}
}

var jsonStart = regexp.MustCompile(`^((//|#)[^\n]*\n\s*|(?s:/\*.*?\*/)\s*)*(\{|\[\s*[{/#])`)

// blankComment overwrites the comment at the start of text with spaces, and returns the index of
// the comment's last byte.
func blankComment(text []byte) int {
	length := 0
	if bytes.HasPrefix(text, []byte("/*")) {
		length = bytes.Index(text[2:], []byte("*/")) + 4
		if length < 4 {
			return len(text) // unterminated comment; the parser will reject the file
		}
	} else if text[0] == '#' || bytes.HasPrefix(text, []byte("//")) {
		line, _, _ := bytes.Cut(text, []byte("\n"))
		length = len(line)
	}
	for i, c := range text[:length] {
		if c != '\n' {
			text[i] = ' '
		}
	}
	return max(length-1, 0)
}

// Show formats a value as JSON, for use in error messages and in the native history format.
func Show(value any) string {
	if number, isNumber := value.(json.Number); isNumber { // fast path for the most common case
		return string(number)
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return fmt.Sprint(value)
	}
	return strings.TrimSuffix(b.String(), "\n")
}
