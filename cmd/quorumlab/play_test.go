package main

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPlayLinks(t *testing.T) {
	for _, c := range []struct{ link, at, want string }{
		{"leader-crash/raft/7", "", "#leader-crash/raft/7"},
		{"leader-crash/raft/7", "fault:2", "#leader-crash/raft/7?at=fault:2"},
		{"leader-crash/raft/7?v=8", "fault:2", "#leader-crash/raft/7?v=8&at=fault:2"},
		{"http://localhost:1/#steady/paxos/1?at=vote", "", "#steady/paxos/1?at=vote"},
		{"steady/raft/1~vs~steady/paxos/1", "1s", "#steady/raft/1?at=1s~vs~steady/paxos/1"},
		{"step/figure-7/12", "", "#step/figure-7/12"},
	} {
		hash, err := urlFragment([]string{c.link}, c.at)
		require.NoError(t, err)
		assert.Equal(t, c.want, hash)
	}
	for link, at := range map[string]string{"steady/raft": "", "steady/raft/1": "soon", "steady/raft/1~vs~x": "", "step/figure-7/12": "vote"} {
		_, err := urlFragment([]string{link}, at)
		assert.Error(t, err, link)
	}
}

// TestPlayFiles opens files from the first release. The player simulates a run live if a link
// can describe that run, and otherwise plays back a recording.
func TestPlayFiles(t *testing.T) {
	const old = "../../internal/released/testdata/"
	link, _, err := openFile(&cobra.Command{}, old+"schedule.json", "", "")
	require.NoError(t, err)
	assert.Regexp(t, `^playground/raft/1\?v=8&faults=crash,start=1s`, link)

	link, _, err = openFile(&cobra.Command{}, old+"duels-synod-1-replay.json", "", "")
	require.NoError(t, err)
	assert.Equal(t, "duels/synod/1?v=8", link)

	link, recording, err := openFile(&cobra.Command{}, old+"swarm-backup-15-shrunk.json", "", "")
	require.NoError(t, err)
	assert.Empty(t, link)
	answer := httptest.NewRecorder()
	recording.ServeHTTP(answer, httptest.NewRequest("GET", "http://localhost/", nil))
	assert.Contains(t, answer.Body.String(), `class="recording"`)

	bad := filepath.Join(t.TempDir(), "schedule.json")
	require.NoError(t, os.WriteFile(bad, []byte(`{"version": 1, "faults": [{"kind": "crush"}]}`), 0o644))
	_, _, err = openFile(&cobra.Command{}, bad, "", "")
	assert.ErrorContains(t, err, "crush")
}
