package experiment_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/tools/experiment"
)

func TestExplanationsFitATerminal(t *testing.T) {
	for _, e := range experiment.All() {
		text := e.Explanation()
		assert.Equal(t, strings.Fields(e.Story), strings.Fields(text), e.Name)
		for line := range strings.SplitSeq(text, "\n") {
			assert.LessOrEqual(t, utf8.RuneCountInString(line), 80, "%s: %s", e.Name, line)
		}
	}
}

func TestExplanationKeepsListsAndPreformattedText(t *testing.T) {
	e := experiment.Experiment{Story: "Two\nlogs:\n\n    s1  1:A\n    s2  1:B\n\n- first\n  item\n- second item"}
	assert.Equal(t, "  Two logs:\n\n      s1  1:A\n      s2  1:B\n\n  - first item\n  - second item\n\n", e.Explanation())
}
