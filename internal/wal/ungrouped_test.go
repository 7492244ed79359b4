package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The first sync covers three records, although the log waits for two more syncs before it
// acknowledges them. A frame that is written in the meantime must mark them as durable.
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

// Without group commit, a durability mark must still never be too high, because a torn tail would
// then look like corruption.
func TestEveryCrashWithoutGroupCommit(t *testing.T) {
	for _, script := range scripts("afse", 3) {
		everyChoice(func(pick func(n int) int) {
			run(t, "uaf"+script, 3).crash(pick)
		})
	}
}
