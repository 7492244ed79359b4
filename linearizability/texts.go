package linearizability

import (
	"strconv"
	"strings"
)

// texts encodes a list of strings as a single string of length-prefixed elements. This makes states
// that contain lists comparable and hashable, as the search requires.
type texts string

func (t texts) append(text string) texts {
	return t + texts(strconv.Itoa(len(text))) + ":" + texts(text)
}

// first splits a non-empty list into its first element and the remainder.
func (t texts) first() (text string, rest texts) {
	length, rest, _ := cutTexts(t)
	return string(rest[:length]), rest[length:]
}

func cutTexts(l texts) (length int, rest texts, found bool) {
	digits, after, found := strings.Cut(string(l), ":")
	length, _ = strconv.Atoi(digits)
	return length, texts(after), found
}

// String returns the list in human-readable form.
func (t texts) String() string {
	quoted := []string{}
	for t != "" {
		var text string
		text, t = t.first()
		quoted = append(quoted, strconv.Quote(text))
	}
	return "[" + strings.Join(quoted, " ") + "]"
}
