package lab_test

import (
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testflags"
	"quorumlab/linearizability"
	_ "quorumlab/report" // draws the pictures that -artifacts asks for
)

// A run makes much garbage and keeps little. Collecting it less often saves an eighth of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// chosenSeeds returns the seeds that the flags ask for. Only the slow checks run enough seeds of a
// swarm to check its promises.
func chosenSeeds(t *testing.T, s lab.Scenario) []uint64 {
	count := testflags.Amount(1, 1, 10)
	if strings.HasSuffix(s.Name, "swarm") {
		count = testflags.Amount(2, 4, 150)
	}
	seeds, err := testflags.Chosen(count)
	require.NoError(t, err)
	return seeds
}

// TestScenarios runs every scenario on every protocol. One of them, from one
// seed, with its pictures:
//
//	go test ./lab -run 'TestScenarios/leader-crash/raft' -seed 7 -artifacts
//
// Without -seed and -seeds, only the slow checks run scenarios whose runs are all alike on every
// protocol. Otherwise, each has one of them.
func TestScenarios(t *testing.T) {
	asked := testflags.Given("seed") || testflags.Given("seeds")
	for i, s := range lab.Catalogue() {
		protocols := lab.Protocols()
		if !asked && s.Vary == nil {
			protocols = protocolsOf(i)
		}
		t.Run(s.Name, func(t *testing.T) {
			if !asked && s.Vary == nil {
				testflags.Long(t) // the swarms have these faults too
			}
			for _, p := range protocols {
				t.Run(p.Name, func(t *testing.T) {
					t.Parallel()
					marks := map[string]int{}
					seeds := chosenSeeds(t, s)
					for _, seed := range seeds {
						for mark, times := range testSeed(t, s, p, seed) {
							marks[mark] += times
						}
					}
					if len(seeds) >= lab.EnoughRuns {
						assert.Empty(t, s.Missed(p.Name, marks), "promised, but not reached in %d runs", len(seeds))
					}
				})
			}
		})
	}
}

// testSeed runs one seed and returns the situations it reached.
func testSeed(t *testing.T, s lab.Scenario, p lab.Protocol, seed uint64) map[string]int {
	r := lab.Run(s, p, seed)
	replay := "go test ./lab -run 'TestScenarios/" + s.Name + "/" + p.Name + "$' -seed " +
		strconv.FormatUint(seed, 10) + " -artifacts"
	good := assert.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d: %s\n%v\n%s", seed, r.Violation, r.Report, replay)
	good = assert.NoError(t, r.Scenario.Bites(r), "seed %d did not bite\n%s", seed, replay) && good
	if testflags.Artifacts() || !good {
		written, err := r.WriteArtifacts(t.ArtifactDir())
		require.NoError(t, err)
		t.Logf("seed %d: wrote %v", seed, written)
	}
	return r.Marks
}
