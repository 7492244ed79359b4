package rsm

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStateMachineString(t *testing.T) {
	s := NewKeyValue()
	assert.Equal(t, "empty", s.String())
	s.Apply(Put("b", "2"))
	s.Apply(Put("a", "1"))
	assert.Equal(t, "a=1 b=2", s.String())
	for i := range maxShownKeys + 1 {
		s.Apply(Put(fmt.Sprintf("k%02d", i), "x"))
	}
	assert.Contains(t, s.String(), "and 3 more")
	c := NewCounter()
	c.Apply(Add(-3))
	assert.Equal(t, "-3", c.String())
}

func TestAbbreviatedStringChangesWhenOmittedKeyChanges(t *testing.T) {
	store := NewKeyValue()
	for key := 'a'; key <= 'z'; key++ {
		store.Apply(Put(string(key), "old"))
	}
	before := store.String()
	store.Apply(Put("z", "new"))
	assert.NotEqual(t, before, store.String())
	store.Apply(Put("z", "old"))
	assert.Equal(t, before, store.String())
}

func TestInvisibleDifferencesAreShown(t *testing.T) {
	for text, shown := range map[string]string{
		"a b": "a b", "größe": "größe",
		"a\u00a0b": `"a\u00a0b"`, "a\u200bb": `"a\u200bb"`, "a\tb": `"a\tb"`, "a ": `"a "`, "a\xff": `"a\xff"`,
	} {
		s := NewKeyValue()
		s.Apply(Put(text, text))
		assert.Equal(t, shown+"="+shown, s.String())
		assert.Equal(t, shown+"←"+shown, s.DescribeCommand(Put(text, text)))
		assert.Equal(t, "read "+shown, s.DescribeCommand(Get(text)))
	}
}
