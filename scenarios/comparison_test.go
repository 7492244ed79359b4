package scenarios_test

// These tests benchmark Raft and Paxos with the same clients, faults and seeds. Pass -v to print
// the measurements and -artifacts to plot them. "quorumlab compare" covers more cases with more
// seeds.

import (
	"cmp"
	"flag"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/scenarios/comparison"
)

// Column indexes of the two protocols in a comparison table.
const raftColumn, paxosColumn = 0, 1

// With a stable leader, a write has the same critical path and message count in both protocols.
func TestCompareWrites(t *testing.T) {
	cost := compare(t, "cost", 1, "one at a time", "idle")
	for _, p := range []int{raftColumn, paxosColumn} {
		assert.InDelta(t, 4, cost.Mean("one at a time", "delays on the path", p), 1e-9)
		assert.InDelta(t, 1, cost.Mean("one at a time", "disk writes on the path", p), 1e-9)
		assert.InDelta(t, 160, cost.Mean("idle", "messages per second", p), 8, "want a heartbeat and a response for each of four followers every 50 ms")
		assert.InDelta(t, 8, cost.Mean("one at a time", "messages per command", p), 0.1, "want a request and a response for each of four followers")
	}
}

// In both protocols, a quorum read avoids the disk write, and a lease read also avoids a round
// trip.
func TestCompareReads(t *testing.T) {
	reads := compare(t, "reads", 1, "log", "quorum", "lease")
	for method, want := range map[string]struct{ delays, writes float64 }{"log": {4, 1}, "quorum": {4, 0}, "lease": {2, 0}} {
		for _, p := range []int{raftColumn, paxosColumn} {
			assert.InDelta(t, want.delays, reads.Mean(method, "delays on the path", p), 1e-9, method)
			assert.InDelta(t, want.writes, reads.Mean(method, "disk writes on the path", p), 1e-9, method)
		}
	}
}

// In both protocols, detecting a leader crash takes longer than the election that follows.
func TestCompareFailover(t *testing.T) {
	failover := compare(t, "fail-over", 10, "leader crash")
	for _, p := range []int{raftColumn, paxosColumn} {
		detection := failover.Mean("leader crash", "until somebody stands", p)
		assert.Greater(t, detection, failover.Mean("leader crash", "median election", p))
	}
}

// Only one server can reach a majority, and its log is out of date. Paxos can elect that server,
// but Raft cannot.
func TestCompareElectionWithAnOldLog(t *testing.T) {
	partitions := compare(t, "partitions", 2, "constrained-election")
	assert.Greater(t, partitions.Mean("constrained-election", "available", paxosColumn), partitions.Mean("constrained-election", "available", raftColumn))
	assert.Zero(t, partitions.Mean("constrained-election", "leaders that lacked entries", raftColumn))
}

// compare runs the given cases of a built-in comparison on both protocols and returns the results.
func compare(t *testing.T, name string, defaultSeeds int, cases ...string) *comparison.Table {
	aspect, err := comparison.ByName(name)
	require.NoError(t, err)
	aspect.Cases = cases
	aspect.Trials = cmp.Or(labFlag[int]("seeds"), defaultSeeds)
	options := comparison.Options{Aspects: []comparison.Aspect{aspect}, Seed: cmp.Or(labFlag[uint64]("seed"), 1)}
	measured, err := comparison.Run(t.Context(), options)
	require.NoError(t, err)
	require.NoError(t, measured.WriteText(t.Output()))
	for _, picture := range measured.Tables[0].Pictures() {
		picture.Figure.Caption = aspect.Setup
		require.NoError(t, picture.Figure.Save(filepath.Join(t.ArtifactDir(), picture.Name+".svg")))
	}
	return measured.Tables[0]
}

// labFlag returns the value of a go test flag defined by package lab, or the zero value if the flag
// is not set.
func labFlag[T any](name string) T {
	return flag.Lookup("quorumlab." + name).Value.(flag.Getter).Get().(T)
}
