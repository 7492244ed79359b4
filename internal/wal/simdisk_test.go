package wal_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/sim"
)

// logWriter writes a log on a simulated disk. It executes one step of its script every
// millisecond, and treats a record as acknowledged once the log reports that it is durable.
type logWriter struct {
	env      node.Env
	script   string
	log      *wal.Log
	found    []string // records that Open returned
	records  []string // records currently in the log
	promised int      // the number of records that the log has reported durable
	err      error
}

func (j *logWriter) Start() {
	var payloads [][]byte
	if j.log, payloads, j.err = wal.Open(j.env, "log"); j.err != nil {
		return
	}
	for _, p := range payloads {
		j.found = append(j.found, string(p))
	}
	j.records = slices.Clone(j.found)
	j.promised = int(j.log.Durable())
	j.env.SetTimer(0, time.Millisecond)
}

func (j *logWriter) Receive(node.ID, node.Message) {}

func (j *logWriter) Timeout(node.Timer) {
	if j.script == "" || j.err != nil {
		return
	}
	step := j.script[0]
	j.script = j.script[1:]
	switch step {
	case 'a', 'A': // append a short or long record
		record := fmt.Sprint(len(j.records), strings.Repeat(string(step), 1+int('a'-step)/2))
		j.err = j.log.Append([]byte(record))
		j.records = append(j.records, record)
	case 'f':
		j.log.Flush()
	case '.': // wait, because a sync takes a bit longer than a step
	}
	j.env.SetTimer(0, time.Millisecond)
}

func (j *logWriter) Synced(s node.Sync, err error) {
	j.err = j.log.Synced(s, err)
	j.promised = max(j.promised, int(j.log.Durable()))
}

// newLogWorld returns a world with a single logWriter, whose disk initially contains the given
// files.
func newLogWorld(script string, files map[string][]byte) *sim.World {
	const sectorSize = 16 // a frame spans two or three sectors
	w := sim.New(sim.Config{Disk: sim.DiskTiming{Sync: sim.Constant(1500 * time.Microsecond), SectorSize: sectorSize}})
	w.AddServer(func(env node.Env) node.Handler { return &logWriter{env: env, script: script} })
	w.LoadDisk(1, files)
	return w
}

// crashCount contains the total number of crash states, the number that lost a record, and the
// number that kept a record that had not been acknowledged yet.
type crashCount struct{ states, lossy, keptUnacknowledged int }

// crashEverywhere runs a script and, after each event, boots a machine from every possible crash
// state. The recovered log must contain all acknowledged records, including those from earlier
// scripts, and only records that were appended. The remaining scripts, given in rest, are then run
// recursively from each crash state.
func crashEverywhere(t *testing.T, script string, files map[string][]byte, durable []string, rest []string, count *crashCount) {
	w := newLogWorld(script, files)
	for step := true; step; step = w.Step() {
		j, ok := w.Handler(1).(*logWriter)
		if !ok { // the machine has not booted yet
			continue
		}
		require.NoError(t, j.err)
		promised := durable
		if j.promised > len(promised) {
			promised = j.records[:j.promised]
		}
		for state := range w.CrashStates(1) {
			next := newLogWorld("", state)
			require.NoError(t, next.Run(0))
			found := next.Handler(1).(*logWriter)
			require.NoError(t, found.err, script)
			requirePrefix(t, promised, found.found, "an acknowledged record was lost")
			requirePrefix(t, found.found, j.records, "found a record that was never appended")
			count.states++
			if len(found.found) < len(j.records) {
				count.lossy++
			}
			if len(found.found) > len(promised) {
				count.keptUnacknowledged++
			}
			if len(rest) > 0 {
				crashEverywhere(t, rest[0], state, promised, rest[1:], count)
			}
		}
	}
}

func requirePrefix(t *testing.T, short, long []string, message string) {
	t.Helper()
	if len(short) > len(long) || !slices.Equal(short, long[:len(short)]) {
		require.Fail(t, message, "%q is not a prefix of %q", short, long)
	}
}

// TestEverySimulatedCrashState checks that after each event in a short script, every possible
// crash preserves all records that were reported as durable, and that torn tails are discarded.
func TestEverySimulatedCrashState(t *testing.T) {
	testflags.OnlySlow(t)
	var count crashCount
	scripts := []string{""}
	for range 4 {
		var longer []string
		for _, script := range scripts {
			for _, step := range "aAf." {
				longer = append(longer, script+string(step))
			}
		}
		scripts = longer
	}
	if testflags.Slow() {
		scripts = append(scripts, "af..af..", "aaf..aaf..", "afa.aaf..A")
	}
	for _, script := range scripts {
		crashEverywhere(t, script, nil, nil, nil, &count)
	}
	require.Greater(t, count.states, 500)
	require.Greater(t, count.lossy, 50, "many crashes must lose records")
	require.Greater(t, count.keptUnacknowledged, 50, "many crashes must preserve unacknowledged records")
}

// TestEverySimulatedCrashStateAfterRecovery crashes the machine twice. The second script starts
// from each state that the first crash can leave.
func TestEverySimulatedCrashStateAfterRecovery(t *testing.T) {
	testflags.OnlySlow(t)
	var count crashCount
	for _, first := range []string{"af..a", "aaf..", "af.af"} {
		for _, second := range []string{"f..a", "af...", "Af.."} {
			crashEverywhere(t, first, nil, nil, []string{second}, &count)
		}
	}
	require.Greater(t, count.states, 5000)
	require.Greater(t, count.lossy, 2000)
}

// TestRecoveryAfterFailedSync checks that a failed sync makes the log unusable. Records that the
// next process reads from the operating system's cache are durable only once they have been
// rewritten.
func TestRecoveryAfterFailedSync(t *testing.T) {
	w := newLogWorld("af..af..", nil)
	w.Inject(sim.Schedule{sim.FailedSync{Span: sim.Between(4*time.Millisecond, 10*time.Millisecond), Target: "S1"}})
	require.NoError(t, w.Run(9*time.Millisecond))
	j := w.Handler(1).(*logWriter)
	require.ErrorIs(t, j.err, node.ErrIO)
	require.Equal(t, 1, j.promised)
	require.Equal(t, 1, w.Stats().DiskErrors)
	recovered := func(w *sim.World) (shortest int) {
		shortest = 99
		for state := range w.CrashStates(1) {
			next := newLogWorld("", state)
			require.NoError(t, next.Run(0))
			shortest = min(shortest, len(next.Handler(1).(*logWriter).found))
		}
		return shortest
	}
	require.Equal(t, 1, recovered(w), "the second record must not be durable")

	// Restart the process without crashing the machine, so that the cache is preserved.
	w.At(11*time.Millisecond, func() { w.Handler(1).(*logWriter).env.Exit(node.ErrIO) })
	w.At(12*time.Millisecond, func() { w.Restart(1) })
	require.NoError(t, w.Run(13*time.Millisecond))
	next := w.Handler(1).(*logWriter)
	require.Len(t, next.found, 2, "both records must be read from the cache")
	require.Equal(t, 1, recovered(w), "the second record must still not be durable")
	require.Equal(t, 1, next.promised, "only the record that is marked as durable may be acknowledged")
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, 4, recovered(w), "both recovered records and two new records must be durable")
}
