package wal

import (
	"bytes"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
	"quorumlab/node"
)

// partsRun writes successive versions of a file using Parts.
type partsRun struct {
	t        *testing.T
	env      *fakeEnv
	log      *Log
	parts    *Parts
	possible []string // versions that may survive a crash; the first version is durable
}

func newPartsRun(t *testing.T) *partsRun {
	r := &partsRun{t: t, env: newFakeEnv(), possible: []string{""}}
	r.restart()
	return r
}

func (r *partsRun) restart() {
	r.env.disk.syncs = nil
	r.log, _ = open(r.t, r.env)
	r.parts = NewParts(r.env, "file", 0)
	require.NoError(r.t, r.parts.Start(r.log))
}

func readParts(disk *fakeDisk, name string) ([]byte, error) {
	parts, err := NewParts(&fakeEnv{disk: disk}, name, 0).Read()
	return parts.Whole(), err
}

func (r *partsRun) write(parts ...[]byte) { require.NoError(r.t, r.parts.Write(blob.Of(parts...))) }

func (r *partsRun) commit(content string) {
	done, err := r.parts.Commit()
	require.NoError(r.t, err)
	require.True(r.t, done)
	r.possible = append(r.possible, content)
}

// more calls Commit, and expects it to write another part file without finishing.
func (r *partsRun) more() {
	done, err := r.parts.Commit()
	require.NoError(r.t, err)
	require.False(r.t, done)
}

func (r *partsRun) sync() {
	r.log.Flush()
	require.NoError(r.t, r.log.Synced(r.env.disk.endSync(nil), nil))
	r.possible = r.possible[len(r.possible)-1:]
}

// check crashes a copy of the disk in every possible way, and checks that the file contains one
// of the versions in r.possible.
func (r *partsRun) check() {
	everyChoice(func(pick func(n int) int) {
		disk := r.env.disk.clone()
		disk.crash(pick)
		content, err := readParts(disk, "file")
		if err != nil {
			require.ErrorIs(r.t, err, fs.ErrNotExist)
			content = nil
		}
		require.Contains(r.t, r.possible, string(content))
	})
}

func (r *partsRun) files() string {
	files, err := r.env.disk.List()
	require.NoError(r.t, err)
	return strings.Join(slices.DeleteFunc(files, func(f string) bool { return !strings.HasPrefix(f, "file") }), " ")
}

// full returns the maximum number of parts that fit in one file, as separate copies of content.
func full(content string) [][]byte {
	parts := make([][]byte, maxParts)
	for i := range parts {
		parts[i] = []byte(content)
	}
	return parts
}

func TestPartsSurviveCrashAtEveryStep(t *testing.T) {
	r := newPartsRun(t)
	a, b, c := []byte("aaa"), []byte("bb"), []byte("ccc")
	long := slices.Concat(full("x"), full("y"), [][]byte{c})
	xy := strings.Repeat("x", maxParts) + strings.Repeat("y", maxParts)
	steps := []func(){
		func() { r.write(a, nil, b) },
		r.syncUncommitted,
		func() { r.commit("aaabb") },
		r.sync,
		func() { r.write(a, c) },
		r.syncUncommitted,
		func() { r.commit("aaaccc") },
		func() { r.write(c, b) }, // the previous version is not durable yet
		r.sync,
		func() { r.write(a, b, c) }, // supersedes the uncommitted write
		r.syncUncommitted,
		func() { r.commit("aaabbccc") },
		r.sync,
		func() { r.write([]byte("whole")) },
		func() { r.commit("whole") },
		r.sync,
		func() { r.write(a, b) },
		r.syncUncommitted,
		func() { r.commit("aaabb") },
		r.sync,
		func() { r.write(long...) },
		r.syncUncommitted,
		r.more,
		r.syncUncommitted,
		r.more,
		r.syncUncommitted,
		func() { r.commit(xy + "ccc") },
		r.sync,
		func() { r.write(append(long, a)...) },
		r.syncUncommitted,
		func() { r.commit(xy + "cccaaa") }, // only the last part file is new
		r.sync,
		func() { r.write(slices.Concat(full("z"), long)...) }, // this version is never committed
		r.syncUncommitted,
		func() { r.write(a, b) },
		r.syncUncommitted,
		func() { r.commit("aaabb") },
		r.sync,
	}
	for i, step := range steps {
		step()
		r.check()
		content, err := readParts(r.env.disk, "file")
		if i > 1 {
			require.NoError(t, err)
			require.Equal(t, r.possible[len(r.possible)-1], string(content))
		}
	}
	r.write(a, b)
	require.Equal(t, "file file~000009 file~000011", r.files())
}

// syncUncommitted completes a sync while the new version is still uncommitted.
func (r *partsRun) syncUncommitted() {
	r.log.Flush()
	if len(r.env.disk.syncs) == 0 {
		return // nothing was written
	}
	require.NoError(r.t, r.log.Synced(r.env.disk.endSync(nil), nil))
}

func TestPartsAreWrittenOnce(t *testing.T) {
	r := newPartsRun(t)
	a, b, c, d := full("same"), full("same"), full("new"), full("twice")
	for _, step := range []struct {
		parts [][][]byte
		files string
	}{
		{[][][]byte{a, b}, "file file~000001 file~000002"},
		{[][][]byte{b, c}, "file file~000001 file~000002 file~000003"},
		{[][][]byte{d, c, d}, "file file~000002 file~000003 file~000004"},
		{[][][]byte{c, b}, "file file~000003 file~000004 file~000005"},
		{[][][]byte{c, b[:3], c[1:]}, "file file~000003 file~000005 file~000006 file~000007"}, // a part file is reused only if the new version needs all of its parts
	} {
		r.write(slices.Concat(step.parts...)...)
		for done := false; !done; {
			r.syncUncommitted()
			var err error
			done, err = r.parts.Commit()
			require.NoError(t, err)
		}
		r.sync()
		require.Equal(t, step.files, r.files())
	}
	r.restart() // parts from before the restart are removed after the next version is written
	whole, err := readParts(r.env.disk, "file")
	require.NoError(t, err)
	require.Equal(t, strings.Repeat("new", maxParts)+"samesamesame"+strings.Repeat("new", maxParts-1), string(whole))
	r.write(whole)
	r.commit(string(whole))
	r.sync()
	r.write(whole)
	require.Equal(t, "file", r.files())
}

// If the disk fills up while a version is being written, that version's part files are removed.
func TestPartsThatCannotBeWrittenAreRemoved(t *testing.T) {
	for room := range 3 {
		r := newPartsRun(t)
		a, b := []byte("aaa"), []byte("bb")
		r.write(a, b)
		r.syncUncommitted()
		r.commit("aaabb")
		r.sync()
		before := r.files()
		r.env.disk.replaceErr, r.env.disk.replaceable = node.ErrNoSpace, room
		err := r.parts.Write(blob.Of(slices.Concat([][]byte{a, b}, full("c"), full("d"), full("e"))...))
		for err == nil {
			r.syncUncommitted()
			_, err = r.parts.Commit()
		}
		require.ErrorIs(t, err, node.ErrNoSpace)
		require.Equal(t, before, r.files())
		content, err := readParts(r.env.disk, "file")
		require.NoError(t, err)
		require.Equal(t, "aaabb", string(content))
	}
}

func TestPartCorruptionIsDetected(t *testing.T) {
	r := newPartsRun(t)
	r.write([]byte("aaa"), []byte("bbb"))
	r.syncUncommitted()
	r.commit("aaabbb")
	r.sync()
	whole := r.env.disk.contents()
	for file, content := range whole {
		for i := range content {
			damaged := bytes.Clone(content)
			damaged[i] ^= 1
			require.NoError(t, r.env.disk.Replace(file, damaged))
			_, err := readParts(r.env.disk, "file")
			require.ErrorIs(t, err, ErrCorrupt)
		}
		require.NoError(t, r.env.disk.Replace(file, content))
	}
	require.NoError(t, r.env.disk.Remove("file~000001"))
	_, err := readParts(r.env.disk, "file")
	require.ErrorIs(t, err, ErrCorrupt)
}

// A version that has lost a part file must stay corrupt until the next version is committed.
func TestNewPartDoesNotReplaceMissingPart(t *testing.T) {
	r := newPartsRun(t)
	r.write([]byte("old"), []byte("version"))
	r.syncUncommitted()
	r.commit("oldversion")
	r.sync()
	require.NoError(t, r.env.disk.Remove("file~000001"))

	r.parts = NewParts(r.env, "file", 0)
	_, err := r.parts.Read()
	require.ErrorIs(t, err, ErrCorrupt)
	require.NoError(t, r.parts.Start(r.log))
	r.write(append(full("new"), []byte("version"))...) // writes only the first of two files
	r.syncUncommitted()

	content, err := readParts(r.env.disk, "file")
	require.ErrorIs(t, err, ErrCorrupt, "read %q", content)
}

// TestPartFileRetentionAndReuse checks that a part file is kept while it is being read, and until a
// version that omits it is durable. A new version may reuse the file only for the same parts.
func TestPartFileRetentionAndReuse(t *testing.T) {
	r := newPartsRun(t)
	r.parts = NewParts(r.env, "file", 100)
	require.NoError(t, r.parts.Start(r.log))
	tidy := func(inUse ...blob.List) {
		require.NoError(t, r.parts.Tidy(func() []blob.List { return inUse }))
		r.check()
	}
	version := func(content string, parts ...*blob.Blob) {
		require.NoError(t, r.parts.Write(parts))
		r.syncUncommitted()
		r.commit(content)
		tidy()
		r.sync()
		r.check()
	}
	a, b, c := blob.New([]byte("aa")), blob.New([]byte("bb")), blob.New([]byte("cc"))
	version("aabb", a, b)
	version("aaaa", a, a) // same length as the existing part file that contains part a, but different parts
	tidy(blob.List{b})
	require.Equal(t, "file file~000001 file~000002", r.files())
	version("aacc", a, c)
	tidy()
	require.Equal(t, "file file~000002 file~000003", r.files(), "the repeated part must stay in the file that the second version created")
}

func TestPartRepeatedBetweenOtherPartsIsWrittenOnce(t *testing.T) {
	r := newPartsRun(t)
	r.parts.fileBytes = 1000
	repeated := blob.New([]byte(strings.Repeat("x", 100)))
	var parts blob.List
	for i := range 10 {
		parts = append(parts, blob.New([]byte{byte(i)}), repeated)
	}
	want := parts.Whole()
	require.NoError(t, r.parts.Write(parts))
	for len(r.parts.rest) > 0 {
		r.sync()
		r.more()
	}
	r.sync()
	r.commit(string(want))
	got, err := readParts(r.env.disk, "file")
	require.NoError(t, err)
	require.Equal(t, want, got)
	copies := 0
	for name := range strings.FieldsSeq(r.files()) {
		content, err := r.env.disk.Read(name)
		require.NoError(t, err)
		copies += strings.Count(string(content), string(repeated.Bytes()))
	}
	require.Equal(t, 1, copies)
}
