package names_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/text/names"
)

func TestSuggest(t *testing.T) {
	known := []string{"steady", "leader-crash", "queue-steady", "queue-swarm", "raft", "kv"}
	for name, want := range map[string]string{
		"leader-crsh":  "did you mean leader-crash?",
		"leadercrash":  "did you mean leader-crash?",
		"Leader-Crash": "did you mean leader-crash?",
		"setady":       "did you mean steady?",
		"rfat":         "did you mean raft?",
		"queue":        "did you mean queue-steady or queue-swarm?",
		"kw":           "want one of steady, leader-crash, queue-steady, queue-swarm, raft, kv",
		"weather":      "want one of steady, leader-crash, queue-steady, queue-swarm, raft, kv",
		"":             "want one of steady, leader-crash, queue-steady, queue-swarm, raft, kv",
	} {
		assert.Equal(t, want, names.Suggest(name, known), name)
	}
}

func TestMarksAloneOmitsFaultCombinations(t *testing.T) {
	const own = "crash during a snapshot"
	counts := map[string]int{"elected": 2, names.MarkDuring("elected", "pause"): 1, own: 1, names.MarkDuring(own, "pause"): 1}
	assert.Equal(t, []string{own, "elected"}, names.MarksAlone(counts))
}

func TestJoinSplitAndAppendNew(t *testing.T) {
	words := []string{"a", "b", "c"}
	for n, want := range []string{"", "a", "a or b", "a, b or c"} {
		assert.Equal(t, want, names.Join(words[:n], "or"))
	}
	assert.Equal(t, []string{"1ms", "mixture(uniform(1ms,2ms),0.1,1s)", ""}, names.Split("1ms, mixture(uniform(1ms,2ms),0.1,1s),"))
	assert.Equal(t, words, names.AppendNew(names.AppendNew([]string{"a", "b"}, "a"), "c"))
}

func TestControlCharacters(t *testing.T) {
	const text = "a\x1b\tb\n\u2028"
	assert.Equal(t, "a??b\n\u2028", names.ReplaceControls(text, "\n", '?'))
	assert.Equal(t, "a\\x1b\tb\\n\u2028", names.EscapeControls(text, "\t"))
	assert.Equal(t, "a  b  ", names.OneLine(text))
}
