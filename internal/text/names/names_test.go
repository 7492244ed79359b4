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

func TestMarksAlone(t *testing.T) {
	const own = "crash during a snapshot"
	counts := map[string]int{"elected": 2, names.MarkDuring("elected", "pause"): 1, own: 1, names.MarkDuring(own, "pause"): 1}
	assert.Equal(t, []string{own, "elected"}, names.MarksAlone(counts))
}
