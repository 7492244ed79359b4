package lab

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzReadResults checks that any results file that parses can be summarised and encoded as JSON.
func FuzzReadResults(f *testing.F) {
	head := resultsHead{Format: resultsFormat, Version: resultsVersion, Scenario: "steady", Protocol: "raft"}
	first, err := json.Marshal(head)
	require.NoError(f, err)
	f.Add([]byte(`{"seed":1,"verdict":"ok"}` + "\n"))
	f.Add([]byte(`{"seed":2,"verdict":"violation","marks":{"a":1},"faults":{"version":1,"faults":[{"kind":"crash","start":"1s","target":"S1"}]},"config":{"servers":3}}` + "\n"))
	f.Fuzz(func(t *testing.T, lines []byte) {
		kept, err := keepResults(bytes.NewReader(slices.Concat(first, []byte("\n"), lines)), head)
		if err != nil {
			return
		}
		sweep := newSweep(Scenario{Name: "steady"}, Raft, Batch{First: 1, Count: len(kept.seeds)})
		for _, summary := range kept.seeds {
			sweep.add(summary)
		}
		_, err = json.Marshal(sweep)
		require.NoError(t, err)
	})
}
