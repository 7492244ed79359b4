package schedulesearch

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

var protocols = map[string]func(*rand.Rand) cluster{"raft": randomRaft, "paxos": randomPaxos}

func TestDeepSchedules(t *testing.T) {
	testflags.OnlyDeep(t)
	for name, randomCluster := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runs := testflags.SlowAmount[uint64](150_000, 1_500_000)
			var wrote, changed, recovered, repaired uint64
			for seed := range runs {
				w := randomRun(seed, randomCluster)
				if w.err != nil {
					w = shrink(w)
					text, err := json.Marshal(w.schedule)
					require.NoError(t, err)
					t.Fatalf("seed %d, shrunk to %d steps: %v\n\n"+
						"To see its events, save this schedule as NAME.json in the package's testdata directory, and run:\n"+
						"go test quorumlab/internal/suites/schedulesearch -run TestSavedSchedules/NAME -v\n\n%s",
						seed, len(w.Steps), w.err, text)
				}
				wrote += count(w.wroteDuringFaults)
				changed += count(w.clients.lastChange > 0)
				recovered += count(w.recovered)
				repaired += count(w.repaired)
			}
			t.Logf("of %d runs, %d acknowledged a write during the faults, and %d a membership change", runs, wrote, changed)
			t.Logf("%d runs had to recover, and %d of those had to complete a repair", recovered, repaired)
			require.Greater(t, wrote, runs/2)
			require.Greater(t, changed, runs/10)
			require.Greater(t, recovered, runs/2)
			require.Greater(t, repaired, runs/500)
		})
	}
}

func count(holds bool) uint64 {
	if holds {
		return 1
	}
	return 0
}

func TestSavedSchedules(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			var s schedule
			require.NoError(t, json.Unmarshal(text, &s))
			require.NoError(t, replay(s, t.Logf).err)
		})
	}
}

// The printed schedule must contain everything that determines a run.
func TestScheduleReproducesRun(t *testing.T) {
	for _, randomCluster := range protocols {
		for seed := range uint64(10) {
			original := randomRun(seed, randomCluster)
			text, err := json.Marshal(original.schedule)
			require.NoError(t, err)
			var saved schedule
			require.NoError(t, json.Unmarshal(text, &saved))
			again := replay(saved, nil)
			require.Equal(t, original.held, again.held)
			require.Equal(t, original.clients, again.clients)
		}
	}
}

func replay(s schedule, log func(string, ...any)) *world {
	w := newWorld(s.Cluster)
	w.log = log
	for i := 0; i < len(s.Steps) && w.err == nil; i++ {
		w.take(s.Steps[i])
	}
	return w
}

// shrink removes steps from a failing run until every remaining step is needed for a failure.
func shrink(w *world) *world {
	for i := len(w.Steps) - 1; i >= 0; i-- {
		shorter := replay(schedule{w.Cluster, slices.Delete(slices.Clone(w.Steps), i, i+1)}, nil)
		if shorter.err != nil {
			w, i = shorter, len(shorter.Steps)
		}
	}
	return w
}
