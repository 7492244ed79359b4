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

// readDisks returns the contents of the disks that a release saved, by disk and file name.
func readDisks(t *testing.T, release string) (disks map[string]map[string][]byte) {
	text, err := os.ReadFile("../internal/released/testdata/" + release + "/journals.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &disks))
	return disks
}

// TestReleasedJournals loads the files that releases 0.7 and 0.15 wrote, appends a record, and loads them again.
func TestReleasedJournals(t *testing.T) {
	disks := readDisks(t, "0.7")
	disks["0.15"] = readDisks(t, "0.15")["appended"]

	long := strings.Repeat("long ", 60)
	for name, want := range map[string][]string{
		"appended":  {"first", "", "\x00\xff\n", long},
		"0.15":      {"first", "", "\x00\xff\n", long},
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
