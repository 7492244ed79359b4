package wal

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
)

// The log's integrity checks overlap, so random corruption rarely reveals a missing check. Each
// test in this file constructs a disk state that only one of the checks handles.

// frames encodes records with the given numbers and predecessor checksums. If a record's previous
// field is the constant chained, the actual checksum of the preceding record is used.
func frames(records ...frame) (content []byte) {
	last := uint32(0)
	for _, f := range records {
		if f.previous == chained {
			f.previous = last
		}
		content, last = appendFrame(content, f.previous, f.frameNumbers, f.payload)
	}
	return content
}

const chained = 1

func record(number uint64, previous uint32, payload string) frame {
	return frame{previous: previous, frameNumbers: frameNumbers{number: number}, payload: []byte(payload)}
}

func TestEachLogIntegrityCheck(t *testing.T) {
	dropping := record(7, chained, "seven")
	dropping.mark, dropping.dropped = 6, 6
	broken := frames(record(6, 99, "six"), dropping)
	broken[0] ^= 1
	for _, test := range []struct {
		name     string
		segments [][]byte
		want     []string
		before   []string // records before the corruption, if the log is corrupt
		damaged  bool
	}{
		{name: "records in order", segments: [][]byte{frames(record(1, 0, "one"), record(2, chained, "two"))}, want: []string{"one", "two"}},
		{name: "missing record number", segments: [][]byte{frames(record(1, 0, "one"), record(3, chained, "three"))}, want: []string{"one"}},
		{name: "record from another log", segments: [][]byte{frames(record(1, 0, "one"), record(2, 99, "two"))}, want: []string{"one"}},
		{name: "first record from another log", segments: [][]byte{frames(record(1, 0, "one")), frames(record(1, 99, "other"))}, want: []string{"one"}},
		{name: "segment from another log", segments: [][]byte{frames(record(1, 0, "one")), frames(record(2, 99, "other"))}, want: []string{"one"}},
		{name: "a segment after missing records", segments: [][]byte{frames(record(1, 0, "one")), frames(record(3, 99, "three"))}, want: []string{"one"}},
		{name: "dropped records reappear, and the rest is corrupt", segments: [][]byte{frames(record(1, 0, "one")), broken}, damaged: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, records, err := Open(newFakeEnv(test.segments...), "log")
			if !test.damaged {
				require.NoError(t, err)
				require.Equal(t, test.want, texts(records))
				return
			}
			var damage *CorruptError
			require.ErrorAs(t, err, &damage)
			require.Equal(t, test.before, texts(damage.Before))
		})
	}
}

// TestSegmentIsKeptUntilNextSegmentIsMarkedDurable checks that a dropped segment is removed only after a
// later record marks the next segment as durable.
func TestSegmentIsKeptUntilNextSegmentIsMarkedDurable(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	exists := func() bool { return env.disk.contents()["log.000001"] != nil }
	appendAll(t, l, "one")
	settle(t, l, env)
	l.Cut()
	l.Drop(2)
	appendAll(t, l, "two")
	settle(t, l, env)
	require.True(t, exists(), "the segment must be kept while corruption in its successor would look like a torn tail")
	for range 3 {
		appendAll(t, l, "more")
		settle(t, l, env)
	}
	require.False(t, exists())
}

func TestEachFileIntegrityCheck(t *testing.T) {
	t.Run("a copy without a version number", func(t *testing.T) {
		env := newFakeEnv()
		l, _ := open(t, env)
		for _, file := range copyFiles("vote") {
			require.NoError(t, l.ReplaceFile(file, []byte("short")))
		}
		_, err := l.OpenCopies("vote")
		require.ErrorIs(t, err, ErrCorrupt)
	})
	t.Run("version numbers continue after a restart", func(t *testing.T) {
		env := newFakeEnv()
		l, _ := open(t, env)
		for _, term := range []string{"term 1", "term 2", "term 3"} {
			require.NoError(t, l.ReplaceCopies("vote", []byte(term)))
		}
		old := env.disk.contents()["vote-1"]
		l, _ = open(t, env)
		require.NoError(t, l.ReplaceCopies("vote", []byte("term 4")))
		require.NoError(t, env.disk.Replace("vote-1", old)) // the disk has lost a write
		content, err := ReadCopies(env.disk, "vote")
		require.NoError(t, err)
		require.Equal(t, "term 4", string(content))
	})
	t.Run("opening a file rewrites it", func(t *testing.T) {
		env := newFakeEnv()
		l, _ := open(t, env)
		require.NoError(t, l.ReplaceFile("file", []byte("content")))
		l, _ = open(t, env)
		_, err := l.OpenFile("file")
		require.NoError(t, err)
		require.False(t, l.Covers(l.Written()), "a message that depends on the file must wait for a sync")
	})
	t.Run("malformed list of parts", func(t *testing.T) {
		env := newFakeEnv()
		l, _ := open(t, env)
		for _, rest := range [][]byte{{0x80}, slices.Repeat([]byte{0xff}, 11)} {
			require.NoError(t, l.ReplaceFile("file", append(slices.Clone(listMagic), rest...)))
			_, err := readParts(env.disk, "file")
			require.ErrorIs(t, err, ErrCorrupt)
		}
	})
	t.Run("old parts stay until the new list is durable", func(t *testing.T) {
		env := newFakeEnv()
		l, _ := open(t, env)
		write := func(parts ...string) *Parts {
			p := NewParts(env, "file", 0)
			require.NoError(t, p.Start(l))
			require.NoError(t, p.Write(blob.Of([]byte(parts[0]), []byte(parts[1]))))
			return p
		}
		p := write("a", "b")
		settle(t, l, env)
		done, err := p.Commit()
		require.NoError(t, err)
		require.True(t, done)
		settle(t, l, env)
		l, _ = open(t, env)
		write("c", "d")
		settle(t, l, env)
		content, err := readParts(env.disk, "file")
		require.NoError(t, err)
		require.Equal(t, "ab", string(content), "the old list must still be readable")
	})
}
