package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The first sync covers three records, although the log waits for two more syncs before it
// acknowledges them. A frame written during that wait must mark the three records as durable.
func TestCorruptionIsDetectedWithoutGroupCommit(t *testing.T) {
	m := run(t, "uaaafsaf", 3)
	require.Zero(t, m.log.Durable())
	m.continueWith("sss", 3, 'a')
	require.Equal(t, 4, m.promised.records)

	for record := range 3 {
		contents := m.env.disk.contents()
		frames, _ := readChain(contents["log.000001"])
		contents["log.000001"] = corruptFrames(contents["log.000001"], frames, record, record)
		_, _, err := Open(&fakeEnv{disk: newFakeDisk(contents)}, "log")
		require.ErrorIs(t, err, ErrCorrupt, "record %d", record+1)
	}
}

// Even without group commit, a frame must never mark an unsynced record as durable, because a torn
// tail would then look like corruption.
func TestEveryCrashWithoutGroupCommit(t *testing.T) {
	for _, script := range scripts("afse", 3) {
		everyChoice(func(pick func(n int) int) {
			run(t, "uaf"+script, 3).crash(pick)
		})
	}
}
