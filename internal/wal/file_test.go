package wal

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestFileRoundTrip(t *testing.T) {
	for _, content := range []string{"", "snapshot"} {
		env := newFakeEnv()
		l, _ := open(t, env)
		_, err := l.OpenFile("file")
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.NoError(t, l.ReplaceFile("file", []byte("older")))
		require.NoError(t, l.ReplaceFile("file", []byte(content)))
		found, err := l.OpenFile("file")
		require.NoError(t, err)
		require.Equal(t, content, string(found))
	}
}

func TestFileCorruptionIsDetected(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	require.NoError(t, l.ReplaceFile("file", []byte("snapshot")))
	whole := env.disk.contents()["file"]
	for offset := range whole {
		require.NoError(t, env.disk.Replace("file", whole[:offset]))
		_, err := l.OpenFile("file")
		require.ErrorIs(t, err, ErrCorrupt, "truncated at %d", offset)
		damaged := append([]byte{}, whole...)
		damaged[offset] ^= 4
		require.NoError(t, env.disk.Replace("file", damaged))
		_, err = l.OpenFile("file")
		require.ErrorIs(t, err, ErrCorrupt, "bad byte at %d", offset)
	}
}

// A file that is stored in two copies is lost only if both copies are corrupt or missing.
func TestOpenCopiesToleratesOneBadCopy(t *testing.T) {
	damage := func(env *fakeEnv, file string) { env.disk.file(file).current().content[1] ^= 1 }
	remove := func(env *fakeEnv, file string) { _ = env.disk.Remove(file) }
	keep := func(*fakeEnv, string) {}
	tests := []struct {
		name          string
		first, second func(*fakeEnv, string)
		want          error
	}{
		{"both intact", keep, keep, nil},
		{"first corrupt", damage, keep, nil},
		{"second corrupt", keep, damage, nil},
		{"first missing", remove, keep, nil},
		{"second missing", keep, remove, nil},
		{"both missing", remove, remove, fs.ErrNotExist},
		{"both corrupt", damage, damage, ErrCorrupt},
		{"first missing, second corrupt", remove, damage, ErrCorrupt},
		{"first corrupt, second missing", damage, remove, ErrCorrupt},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			env := newFakeEnv()
			l, _ := open(t, env)
			require.NoError(t, l.ReplaceCopies("vote", []byte("term 7")))
			test.first(env, "vote-1")
			test.second(env, "vote-2")
			l, _ = open(t, env)
			content, err := l.OpenCopies("vote")
			require.ErrorIs(t, err, test.want)
			if test.want == nil {
				require.Equal(t, "term 7", string(content))
				require.Equal(t, env.disk.contents()["vote-1"], env.disk.contents()["vote-2"], "the bad copy must be repaired")
			}
		})
	}
}

// If both copies are readable, the newer copy takes precedence. The other copy may be stale
// because of a lost write or a crash.
func TestOpenCopiesPrefersNewerCopy(t *testing.T) {
	for _, stale := range []string{"vote-1", "vote-2"} {
		env := newFakeEnv()
		l, _ := open(t, env)
		require.NoError(t, l.ReplaceCopies("vote", []byte("term 7")))
		before := env.disk.contents()[stale]
		l, _ = open(t, env) // version numbers continue after a restart
		require.NoError(t, l.ReplaceCopies("vote", []byte("term 8")))
		require.NoError(t, l.ReplaceCopies("vote", []byte("term 9")))
		require.NoError(t, env.disk.Replace(stale, before))
		for range 2 {
			l, _ = open(t, env)
			content, err := l.OpenCopies("vote")
			require.NoError(t, err)
			require.Equal(t, "term 9", string(content), "stale: %s", stale)
		}
		require.Equal(t, env.disk.contents()["vote-1"], env.disk.contents()["vote-2"])
	}
}

// unreadable is a disk that fails to read one file.
type unreadable struct {
	node.Disk
	file string
}

func (d unreadable) Read(name string) ([]byte, error) {
	if name == d.file {
		return nil, node.ErrIO
	}
	return d.Disk.Read(name)
}

// A copy that can't be read may be the newer copy, so the read error must be reported regardless
// of the state of the other copy.
func TestUnreadableCopyIsNotSkipped(t *testing.T) {
	files := copyFiles("log-cluster")
	for i, file := range files {
		env := newFakeEnv()
		l, _ := open(t, env)
		require.NoError(t, l.ReplaceCopies("log-cluster", []byte("name")))
		requireDiskError := func(other string) {
			disk := unreadable{env.disk, file}
			_, err := ReadCopies(disk, "log-cluster")
			require.ErrorIs(t, err, node.ErrIO, "%s, and the other copy is %s", file, other)
			require.ErrorIs(t, CheckCluster(disk, "log", "name"), node.ErrIO)
		}
		requireDiskError("intact")
		require.NoError(t, env.disk.Replace(files[1-i], []byte("noise")))
		requireDiskError("damaged")
		require.NoError(t, env.disk.Remove(files[1-i]))
		requireDiskError("missing")
	}
}

// A message that depends on a file is sent only once the file is durable.
func TestSendWaitsForFiles(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	require.NoError(t, l.ReplaceCopies("vote", []byte("term 7")))
	written := l.Written()
	l.Send(2, "granted")
	l.Flush()
	require.Empty(t, env.sent)
	require.False(t, l.Covers(written))
	require.NoError(t, l.Synced(env.disk.endSync(nil), nil))
	require.Equal(t, []string{"2 granted"}, env.sent)
	require.True(t, l.Covers(written))

	_, err := l.OpenCopies("vote")
	require.NoError(t, err)
	l.Send(2, "granted again")
	require.Len(t, env.sent, 1, "the message must wait, because the file may have been read from the cache")
	settle(t, l, env)
	require.Len(t, env.sent, 2)
}

func TestFailedReplacementMakesLogUnusable(t *testing.T) {
	env := newFakeEnv()
	l, _ := open(t, env)
	env.disk.replaceErr = node.ErrNoSpace
	require.ErrorIs(t, l.ReplaceFile("file", nil), node.ErrNoSpace)
	env.disk.replaceErr = nil
	require.ErrorIs(t, l.ReplaceFile("file", nil), node.ErrNoSpace)
	requireUnusable(t, l, env, node.ErrNoSpace)
}
