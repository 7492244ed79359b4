package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// Up to release 0.11, the dead-letter consumer of the poison scenarios returned every poison
// message. Links and replays from those releases must still open, with the corrected consumer.
func TestReleasedPoisonRunsAcceptDeadLetters(t *testing.T) {
	found := 0
	for _, line := range linesOf(t, released+"/links.jsonl") {
		var saved releasedRun
		require.NoError(t, json.Unmarshal([]byte(line), &saved))
		if !strings.HasPrefix(saved.Link, "queue-poison") {
			continue
		}
		found++

		// The saved replay omits the version and fingerprint. Any fingerprint will do, because the
		// run with the corrected consumer is expected to differ from the original.
		replay := jsonObject(t, saved.Replay)
		replay["version"] = 1
		replay["fingerprint"] = "0123456789abcdef"
		text, err := json.Marshal(replay)
		require.NoError(t, err)
		path := filepath.Join(t.TempDir(), "replay.json")
		require.NoError(t, os.WriteFile(path, text, 0o644))

		var linked, replayed struct {
			Fingerprint string
			Queue       lab.QueueCounts
		}
		callJSON(t, exitOK, &linked, "run", saved.Link)
		callJSON(t, exitOK, &replayed, "replay", path)
		assert.Equal(t, linked, replayed, saved.Link)

		// The work queue delivers a message at most three times, and the dead-letter queue once.
		queue := linked.Queue
		require.Positive(t, queue.DeadLetters, saved.Link)
		assert.LessOrEqual(t, queue.Redelivered, 2*queue.Duplicated, saved.Link)
		assert.LessOrEqual(t, queue.WorkedTwice, queue.Duplicated, saved.Link)
	}
	assert.Equal(t, 2, found)
}
