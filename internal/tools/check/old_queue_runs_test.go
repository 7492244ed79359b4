package check

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// oldQueueRun encodes operations such as "work enqueue C1-1" in the format of release 0.4.
func oldQueueRun(operations ...string) (text string) {
	forms := map[string]string{
		"enqueue":     `"op":"enqueue","in":%q,"out":null`,
		"dequeue":     `"op":"dequeue","out":%q`,
		"receive":     `"op":"receive","out":%q`,
		"acknowledge": `"op":"acknowledge","in":%q,"out":true`,
		"refused":     `"op":"acknowledge","in":%q,"out":false`,
	}
	for i, operation := range operations {
		words := strings.Fields(operation)
		fields := fmt.Sprintf(forms[words[1]], words[2])
		text += fmt.Sprintf(`{"client":1,"key":%q,%s,"call":%d,"return":%d,"outcome":"ok"}`+"\n", words[0], fields, 2*i+1, 2*i+2)
	}
	return text
}

func TestQueueHistoriesFromRelease04(t *testing.T) {
	const (
		first, second = "work enqueue C1-1", "work enqueue C1-2"
		receive       = "work receive C1-1"
		acknowledge   = "work acknowledge C1-1"
		writeAgain    = "Regenerate it with run --out"
	)
	redelivery := oldQueueRun(first, receive, receive, acknowledge)
	checkExamples(t, map[string]example{
		"one delivery":  {oldQueueRun(first, receive, acknowledge), "", "ok", ""},
		"dequeued once": {oldQueueRun(first, "work dequeue C1-1"), "queue", "ok", ""},

		"redelivery":           {redelivery, "", "unknown", writeAgain},
		"late acknowledgement": {oldQueueRun(first, receive, receive, "work refused C1-1", acknowledge), "", "unknown", writeAgain},
		"unanswered receive":   {oldQueueRun(first, second, "work receive C1-2", receive), "", "unknown", writeAgain},
		"unanswered dequeue":   {oldQueueRun(first, second, "work dequeue C1-2"), "queue", "unknown", writeAgain},
		"dead letter":          {oldQueueRun(first, receive, "dead receive C1-1"), "", "unknown", writeAgain},
		"published twice":      {oldQueueRun(first, first, receive, acknowledge, receive), "", "unknown", writeAgain},

		// These histories are wrong, so they must not pass.
		"never published":       {oldQueueRun(first, "work receive C1-2"), "", "unknown", writeAgain},
		"redelivered after ack": {oldQueueRun(first, receive, acknowledge, receive), "", "unknown", writeAgain},
		"dequeued twice":        {oldQueueRun(first, "work dequeue C1-1", "work dequeue C1-1"), "queue", "unknown", writeAgain},
		"wrong order":           {oldQueueRun(first, second, "work dequeue C1-2", "work dequeue C1-1"), "queue", "unknown", writeAgain},

		"another program": {strings.ReplaceAll(redelivery, "C1-1", "a"), "", "violation", ""},
		"a later release": {strings.ReplaceAll(redelivery, `"client":1`, `"client":0`), "", "violation", ""},
	})

	path := filepath.Join(t.TempDir(), "history.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(redelivery), 0o644))
	long, err := File(path, Options{
		LongFile: 1, Consistency: linearizable, Timeout: time.Minute,
		Note: func(string) {}, Working: func(string) func() { return func() {} },
	})
	require.NoError(t, err)
	assert.Equal(t, "unknown", long.Verdict, "the separate reader for long files must agree")
}
