package notation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// EDN decodes the next EDN value, or other Clojure printed form, into the types that encoding/json
// uses, with numbers as json.Number. Tags are dropped. Keywords keep their leading colon, so that
// :a differs from "a", except when they are map keys. Sets become sorted lists, and symbols,
// characters and ratios become strings.
func (s *Scanner) EDN() any { return s.decode(0) }

func (s *Scanner) decode(depth int) any {
	if depth > MaxDepth {
		s.Err = errTooDeep
	}
	if s.Err != nil {
		return nil
	}
	switch c, rest := s.next(), s.Text[s.at:]; {
	case c == '[' || c == '(':
		return s.items(depth)
	case c == '{':
		return s.pairs(depth)
	case bytes.HasPrefix(rest, []byte("#{")):
		s.at++
		set := s.items(depth)
		slices.SortFunc(set, func(a, b any) int { return strings.Compare(nameOf(a), nameOf(b)) })
		return set
	case bytes.HasPrefix(rest, []byte("#_")):
		s.fail("supported; remove it and the value after it")
		return nil
	case isTag(rest):
		s.skipWord()
		return s.decode(depth + 1)
	}
	return scalar(s.Raw())
}

// items decodes the values up to the next closing bracket. The scanner must be positioned at the
// opening bracket.
func (s *Scanner) items(depth int) []any {
	list := []any{}
	for s.at++; s.Err == nil; list = append(list, s.decode(depth+1)) {
		if c := s.next(); c == ']' || c == ')' || c == '}' {
			s.at++
			break
		}
	}
	return list
}

func (s *Scanner) pairs(depth int) map[string]any {
	list := s.items(depth)
	if len(list)%2 != 0 && s.Err == nil {
		s.Err = fmt.Errorf("map key %s has no value", Excerpt([]byte(nameOf(list[len(list)-1]))))
	}
	object := make(map[string]any, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		name := strings.TrimPrefix(nameOf(list[i]), ":")
		if _, twice := object[name]; twice && s.Err == nil {
			s.Err = fmt.Errorf("duplicate map key %s", Excerpt([]byte(name)))
		}
		object[name] = list[i+1]
	}
	return object
}

// nameOf formats a decoded value as a string, for use as a map key or sort key.
func nameOf(value any) string {
	switch value := value.(type) {
	case string:
		return value
	case json.Number:
		return string(value)
	}
	text, _ := json.Marshal(value) // a decoded value can always be encoded
	return string(text)
}

var (
	ednNumber = regexp.MustCompile(`^(?:\+|(-))?((?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)[NM]?$`)
	controls  = strings.NewReplacer("\n", `\n`, "\t", `\t`, "\r", `\r`) // JSON requires these characters to be escaped
)

// scalar decodes an EDN value that is not a collection.
func scalar(text []byte) any {
	word := string(text)
	switch {
	case word == "" || word == "nil":
		return nil
	case word == "true" || word == "false":
		return word == "true"
	case word[0] == '"':
		var unquoted string
		if strings.Contains(word, `\`) && json.Unmarshal([]byte(controls.Replace(word)), &unquoted) == nil {
			return unquoted
		}
		return strings.TrimSuffix(word[1:], `"`)
	case word[0] == ':':
		return word
	case (word[0] != '0' || len(word) == 1) && !strings.ContainsFunc(word, func(r rune) bool { return r < '0' || r > '9' }):
		return json.Number(word) // fast path for plain integers, the most common case
	}
	if parts := ednNumber.FindStringSubmatch(word); parts != nil {
		return json.Number(parts[1] + parts[2])
	}
	return word
}

// isTag reports whether text starts with an EDN tag, which applies to the following value.
// Clojure's ##Inf, #'name and #<Object> forms also start with "#", but are values rather than tags.
func isTag(text []byte) bool {
	return len(text) > 1 && text[0] == '#' && text[1] != '#' && text[1] != '\'' && text[1] != '<'
}
