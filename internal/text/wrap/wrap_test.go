package wrap_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/text/wrap"
)

func TestLines(t *testing.T) {
	for _, c := range []struct {
		name, text string
		width      int
		want       []string
	}{
		{"exact fit", "one two three", 7, []string{"one two", "three"}},
		{"one character too long", "one two three", 6, []string{"one", "two", "three"}},
		{"characters, not bytes", "5 µs → 7 µs", 11, []string{"5 µs → 7 µs"}},
		{"long word", "a linearizability b", 5, []string{"a", "linearizability", "b"}},
		{"percent sign", "by 10 %, or more", 5, []string{"by", "10 %,", "or", "more"}},
		{"white space", " a\n\tb  c ", 10, []string{"a b c"}},
		{"no words", " ", 10, []string{""}},
	} {
		assert.Equal(t, c.want, wrap.Lines(c.text, c.width), c.name)
	}
}

func TestIndented(t *testing.T) {
	assert.Equal(t, []string{"  one two", "  three"}, wrap.Indented("one two three", "  ", 9))
	assert.Equal(t, []string{"  one", "  two"}, wrap.Indented("one two", "  ", 8))
}
