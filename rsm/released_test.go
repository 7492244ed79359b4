package rsm_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
	"quorumlab/rsm"
)

// diskEnv provides the part of an environment that a journal needs in order to load and append records.
type diskEnv struct {
	node.Env
	t    *testing.T
	disk *fakedisk.Disk
}

func (e diskEnv) Disk() node.Disk { return e.disk }
func (e diskEnv) Exit(err error)  { e.t.Fatalf("the journal exited: %v", err) }

// TestReleasedJournals loads the files that release 0.7 wrote, appends a record, and loads them again.
func TestReleasedJournals(t *testing.T) {
	text, err := os.ReadFile("../internal/released/testdata/0.7/journals.json")
	require.NoError(t, err)
	var disks map[string]map[string][]byte // the contents of each disk, by file name
	require.NoError(t, json.Unmarshal(text, &disks))

	long := strings.Repeat("long ", 60)
	for name, want := range map[string][]string{
		"appended":  {"first", "", "\x00\xff\n", long},
		"replacing": {"snapshot", "", long, "after the snapshot"}, // the files from before the last Replace are still on the disk
		"replaced":  {"snapshot", "", long, "after the snapshot", "after a restart"},
	} {
		t.Run(name, func(t *testing.T) {
			env := diskEnv{t: t, disk: new(fakedisk.Disk)}
			for file, content := range disks[name] {
				require.NoError(t, env.disk.Replace(file, content))
			}
			journal := rsm.NewJournal(env)
			require.Equal(t, want, recordStrings(journal.Load()))

			journal.Append([]byte("new"))
			for env.disk.Syncs() > 0 {
				journal.Synced(env.disk.EndSync(nil), nil)
			}
			env.disk.Crash()
			require.Equal(t, append(want, "new"), recordStrings(rsm.NewJournal(env).Load()))
		})
	}
}

func recordStrings(records [][]byte) (all []string) {
	for _, record := range records {
		all = append(all, string(record))
	}
	return all
}
