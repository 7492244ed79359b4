package wal

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// shortScripts returns the scripts for the corruption tests. The scripts append and sync records,
// start new segments, and restart the process.
func shortScripts() (all []string) {
	for _, script := range scripts("afscr", testflags.Amount(4, 5)) {
		all = append(all, "a"+script+"fsa") // ensure that there are durable records, and possibly a frame that marks them as durable
	}
	return all
}

// TestRecordsMarkedDurableAreNeverSilentlyLost corrupts every range of consecutive frames. Open
// must either report the corruption or return every record that an intact frame marks as durable.
func TestRecordsMarkedDurableAreNeverSilentlyLost(t *testing.T) {
	reported := 0
	for _, script := range shortScripts() {
		intact := run(t, script, 3)
		contents := intact.env.disk.contents()
		for _, file := range slices.Sorted(maps.Keys(contents)) {
			frames, _ := readChain(contents[file])
			for first := range frames {
				for last := first; last < len(frames); last++ {
					damaged := maps.Clone(contents)
					damaged[file] = corruptFrames(contents[file], frames, first, last)
					log, records, err := Open(&fakeEnv{disk: newFakeDisk(damaged)}, "log")
					if err != nil {
						require.ErrorIs(t, err, ErrCorrupt)
						reported++
						continue
					}
					if found := log.Appended(); found < highestMark(damaged) {
						require.Fail(t, "durable records were lost", "%s: frames %d to %d of %s corrupted, found %d records, but %d are marked as durable",
							script, first, last, file, found, highestMark(damaged))
					}
					require.True(t, slices.Equal(intact.records[:log.Appended()], texts(records)), script)
				}
			}
		}
	}
	require.Greater(t, reported, 100)
}

// corruptFrames returns a copy of content with one byte changed in each frame from first to last.
func corruptFrames(content []byte, frames []frame, first, last int) []byte {
	content = slices.Clone(content)
	offset := 0
	for i, f := range frames {
		if i >= first && i <= last {
			content[offset+headerLength] ^= 0x10
		}
		offset += len(f.encoded)
	}
	return content
}

// highestMark returns the number of the last record that any intact frame marks as durable.
func highestMark(contents map[string][]byte) (mark uint64) {
	for _, content := range contents {
		for _, f := range findFrames(content) {
			mark = max(mark, f.mark)
		}
	}
	return mark
}

// TestRestartReplacesEntireLog checks that after Restart, the log contains exactly the given
// records, whatever it contained before. A crash during Restart must leave either the new log, or
// the old log with all of its acknowledged records.
func TestRestartReplacesEntireLog(t *testing.T) {
	testflags.OnlySlow(t)
	keepAll := func(n int) int { return n - 1 }
	keepSome := rand.New(rand.NewPCG(1, 1)).IntN
	oldLogs := 0
	for _, script := range shortScripts() {
		for _, given := range [][]string{{"x", "y"}, {}} {
			before := run(t, script, 3)
			env := before.env
			env.disk.syncs = nil
			log, err := Restart(env, "log", [][]byte{[]byte("x"), []byte("y")}[:len(given)])
			require.NoError(t, err)
			for _, pick := range []func(n int) int{keepAll, keepSome} {
				torn := &fakeEnv{disk: env.disk.clone()}
				torn.disk.crash(pick)
				_, found, err := Open(torn, "log")
				require.NoError(t, err, script)
				if slices.Equal(given, texts(found)) {
					continue
				}
				oldLogs++
				was := before.records[:min(len(found), len(before.records))]
				require.True(t, slices.Equal(was, texts(found)), "%s: %q", script, texts(found))
				require.GreaterOrEqual(t, len(found), before.promised.records, "%s: the old log must keep its acknowledged records", script)
			}

			settle(t, log, env)
			appendAll(t, log, "z")
			settle(t, log, env)
			env.disk.crash(func(int) int { return 0 })
			_, found, err := Open(env, "log")
			require.NoError(t, err, script)
			require.Equal(t, append(slices.Clone(given), "z"), texts(found), script)
		}
	}
	require.Greater(t, oldLogs, 100, "many crashes must leave the old log")
}
