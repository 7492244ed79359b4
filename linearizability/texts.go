package linearizability

import (
	"strconv"
	"strings"
)

// texts is a list of strings in the form of one string, in which each element follows
// its length. States that contain lists can therefore be compared with == and hashed,
// as the search requires.
type texts string

func (t texts) append(text string) texts {
	return t + texts(strconv.Itoa(len(text))) + ":" + texts(text)
}

// first returns the first string of a non-empty list and the rest.
func (t texts) first() (text string, rest texts) {
	length, rest, _ := cutTexts(t)
	return string(rest[:length]), rest[length:]
}

func cutTexts(l texts) (length int, rest texts, found bool) {
	digits, after, found := strings.Cut(string(l), ":")
	length, _ = strconv.Atoi(digits)
	return length, texts(after), found
}

// String returns the strings for people to read.
func (t texts) String() string {
	quoted := []string{}
	for t != "" {
		var text string
		text, t = t.first()
		quoted = append(quoted, strconv.Quote(text))
	}
	return "[" + strings.Join(quoted, " ") + "]"
}
