package wal

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// settle flushes the log and completes all syncs.
func settle(t require.TestingT, l *Log, env *fakeEnv) {
	l.Flush()
	for len(env.disk.syncs) > 0 {
		require.NoError(t, l.Synced(env.disk.endSync(nil), nil))
	}
}

func (e *fakeEnv) list() []string {
	files, _ := e.disk.List()
	return files
}

func TestDropRemovesWholeSegments(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	for _, record := range []string{"one", "two", "three", "four", "five", "six"} {
		appendAll(t, l, record)
		settle(t, l, env)
		if l.Appended()%2 == 0 {
			l.Cut()
		}
	}
	require.Equal(t, []string{"log.000001", "log.000002", "log.000003"}, env.list())

	tests := []struct {
		below uint64
		want  []string
	}{
		{2, []string{"log.000001", "log.000002", "log.000003", "log.000004"}},
		{3, []string{"log.000002", "log.000003", "log.000004"}},
		{4, []string{"log.000002", "log.000003", "log.000004"}},
		{99, []string{"log.000004"}}, // the newest segment is never removed
	}
	for _, test := range tests {
		l.Drop(test.below)
		appendAll(t, l, "more")
		settle(t, l, env)
		require.Equal(t, test.want, env.list(), "drop below %d", test.below)
	}
	l, records := open(t, env)
	require.Equal(t, []string{"more"}, records, "dropped records must not be returned, even if their segment still exists")
	require.EqualValues(t, 10, l.Appended(), "dropping records must not change the numbering")
}

// Segments are removed only after everything written before Drop is durable, and after the log
// has recorded that they are dropped.
func TestDropWaitsForDurability(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	for _, record := range []string{"one", "two", "three", "four"} {
		appendAll(t, l, record)
		settle(t, l, env)
		l.Cut()
	}
	require.NoError(t, l.ReplaceFile("state", []byte("in place of one, two and three")))
	l.Drop(4)
	appendAll(t, l, "five") // the state file is not durable yet, so this frame doesn't record the drop
	settle(t, l, env)
	require.Len(t, env.list(), 6)
	appendAll(t, l, "six")
	require.Len(t, env.list(), 6)
	settle(t, l, env)
	require.Equal(t, []string{"log.000004", "log.000005", "state"}, env.list())
}

func TestFailedRemovalMakesLogUnusable(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	for _, record := range []string{"one", "two", "three"} {
		appendAll(t, l, record)
		settle(t, l, env)
		l.Cut()
	}
	l.Drop(2)
	appendAll(t, l, "four")
	l.Flush()
	env.disk.removeErr = node.ErrIO
	require.ErrorIs(t, l.Synced(env.disk.endSync(nil), nil), node.ErrIO)
	requireUnusable(t, l, env, node.ErrIO)
}

// segments returns the files of a log that has four segments of two records each, and has never
// been restarted.
func segments(t *testing.T) [][]byte {
	env := newFakeEnv()
	l, _ := open(t, env)
	for i, record := range []string{"one", "two", "three", "four", "five", "six", "seven", "eight"} {
		if i%2 == 0 {
			l.Cut()
		}
		appendAll(t, l, record)
		settle(t, l, env)
	}
	var contents [][]byte
	for _, file := range env.list() {
		contents = append(contents, env.disk.contents()[file])
	}
	return contents
}

// If any byte of a durable record is corrupt, Open returns an error that contains the records
// before the corrupt record and the readable records after it.
func TestCorruptErrorContainsIntactRecords(t *testing.T) {
	all := []string{"one", "two", "three", "four", "five", "six", "seven", "eight"}
	intact := segments(t)
	for segment := range intact {
		for offset := range intact[segment] {
			damaged := make([][]byte, len(intact))
			for i := range intact {
				damaged[i] = slices.Clone(intact[i])
			}
			damaged[segment][offset] ^= 0x10
			env := newFakeEnv(damaged...)
			before := env.disk.contents()
			bad := 2 * segment
			if offset >= headerLength+len(all[bad]) {
				bad++
			}
			if bad == len(all)-1 {
				_, records := open(t, env)
				require.Equal(t, all[:bad], records, "no frame marks the last record as durable, so it must be treated as a torn tail")
				continue
			}
			_, _, err := Open(env, "log")
			require.ErrorIs(t, err, ErrCorrupt)
			var corrupt *CorruptError
			require.ErrorAs(t, err, &corrupt)
			require.Equal(t, all[:bad], append([]string{}, texts(corrupt.Before)...), "segment %d, offset %d", segment, offset)
			require.Equal(t, all[bad+1:], append([]string{}, texts(corrupt.After)...), "segment %d, offset %d", segment, offset)
			require.Equal(t, before, env.disk.contents(), "a failed Open must not modify the disk")
		}
	}
}

func TestMissingSegmentIsReportedAsCorruption(t *testing.T) {
	for lost := 1; lost < 4; lost++ { // skip the oldest segment, which could legitimately have been dropped
		intact := segments(t)
		env := newFakeEnv(intact...)
		delete(env.disk.files, segmentFile("log", uint64(lost+1)))
		_, _, err := Open(env, "log")
		if lost == 3 {
			require.NoError(t, err, "a missing last segment is undetectable, because no later frame refers to it")
			continue
		}
		require.ErrorIs(t, err, ErrCorrupt)
	}
}

// After corruption, Restart creates a new log from the intact records, even if a crash interrupts
// the call.
func TestRestartAfterCorruption(t *testing.T) {
	intact := segments(t)
	intact[1][3] ^= 1
	everyChoice(func(pick func(n int) int) {
		env := newFakeEnv(intact...)
		_, _, err := Open(env, "log")
		var corrupt *CorruptError
		require.ErrorAs(t, err, &corrupt)
		begin := func() *Log {
			l, err := Restart(env, "log", append(corrupt.Before, []byte("three to eight are missing")))
			require.NoError(t, err)
			return l
		}
		begin()
		env.disk.crash(pick)
		l, records, err := Open(env, "log")
		if err != nil {
			require.ErrorIs(t, err, ErrCorrupt, "if the crash undid the restart, the corruption must be reported again")
			l = begin()
		} else {
			require.Equal(t, []string{"one", "two", "three to eight are missing"}, texts(records))
		}
		settle(t, l, env)
		appendAll(t, l, "more")
		settle(t, l, env)
		require.NotContains(t, env.list(), "log.000001", "the old segments must be removed")
		env.disk.crash(func(int) int { return 0 })
		_, again := open(t, env)
		require.Equal(t, []string{"one", "two", "three to eight are missing", "more"}, again)
	})
}

func TestRestartWithNoRecords(t *testing.T) {
	intact := segments(t)
	intact[0][3] ^= 1
	env := newFakeEnv(intact...)
	_, _, err := Open(env, "log")
	var corrupt *CorruptError
	require.ErrorAs(t, err, &corrupt)
	require.Empty(t, corrupt.Before)
	require.Zero(t, corrupt.Record)
	l, err := Restart(env, "log", nil)
	require.NoError(t, err)
	appendAll(t, l, "new")
	settle(t, l, env)
	_, records := open(t, env)
	require.Equal(t, []string{"new"}, records)
}

func TestOpenIgnoresUnrelatedFiles(t *testing.T) {
	env := newFakeEnv()
	for _, file := range []string{"log", "log.1", "log.00000a", "logs.000001", "log.0000001"} {
		require.NoError(t, env.disk.Append(file, []byte("something else")))
	}
	_, records := open(t, env)
	require.Empty(t, records)
}

// After a restart, the process copies the records that may not be durable. If a copy is corrupt
// while the original still exists, the log remains readable up to that point, but the records
// after the copy must not be silently discarded.
func TestCorruptionOfCopiedRecordIsReported(t *testing.T) {
	for _, script := range []string{
		"afsaa" + "rfs" + "afs",
		"afsaa" + "rfs" + "afsafs",
		"aa" + "rfs" + "aafs" + "rfs" + "afs",
		"afscaafs" + "rfs" + "afs",
		"aafs" + "rfs" + "aaa" + "rfsafs",
	} {
		intact := run(t, script, 3)
		contents := intact.env.disk.contents()
		files := slices.Sorted(maps.Keys(contents))
		for _, file := range files {
			whole := contents[file]
			durable := len(whole) // length of the prefix that later frames mark as durable
			if file == files[len(files)-1] {
				durable -= headerLength + 3
			}
			for offset := range durable {
				damaged := maps.Clone(contents)
				damaged[file] = slices.Clone(whole)
				damaged[file][offset] ^= 0x10
				log, records, err := Open(&fakeEnv{disk: newFakeDisk(damaged)}, "log")
				if err != nil {
					require.ErrorIs(t, err, ErrCorrupt)
					continue
				}
				require.EqualValues(t, len(intact.records), log.Appended(), "%s: corruption in %s at offset %d of %d", script, file, offset, len(whole))
				require.Equal(t, intact.records, texts(records), script)
			}
		}
	}
}
