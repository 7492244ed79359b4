package outfile_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/system/parallel"
	"quorumlab/internal/testing/subprocess"
)

// describeDir lists a directory's files as NAME=CONTENT, excluding the record of written files.
func describeDir(t *testing.T, dir string) string {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	var files []string
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		require.NoError(t, err)
		if entry.Name() != outfile.RecordName {
			files = append(files, entry.Name()+"="+string(content))
		}
	}
	return strings.Join(files, " ")
}

func TestOutfilePreservesUserFiles(t *testing.T) {
	// Each step specifies who writes the file, Quorumlab or the user, and the contents.
	for steps, want := range map[string]string{
		"we:1 we:2":               "a.txt=2",
		"user:1 we:2 we:3":        "a.old-1.txt=1 a.txt=3",
		"we:1 user:2 we:1":        "a.old-1.txt=2 a.txt=1",
		"we:1 we:2 user:1 we:3":   "a.old-1.txt=1 a.txt=3",
		"user:1 we:2 user:3 we:2": "a.old-1.txt=1 a.old-2.txt=3 a.txt=2",
		"we:1 protect we:2 we:3":  "a.old-1.txt=1 a.txt=3",
		"user:1 we:1":             "a.txt=1",
		"user:1 fail:2":           "a.txt=1",
		"user:1 fail:2 we:3":      "a.old-1.txt=1 a.txt=3",
		"we:1 record:mine we:2":   ".quorumlab-written.old-1=mine a.old-1.txt=1 a.txt=2",
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "a.txt")
		for step := range strings.FieldsSeq(steps) {
			writer, text, _ := strings.Cut(step, ":")
			content := []byte(text)
			switch writer {
			case "we":
				require.NoError(t, outfile.WriteFile(path, content))
			case "user":
				require.NoError(t, os.WriteFile(path, content, 0o644))
			case "protect":
				require.NoError(t, os.Chmod(path, 0o444))
			case "record":
				require.NoError(t, os.WriteFile(filepath.Join(dir, outfile.RecordName), content, 0o644))
			case "fail":
				full := errors.New("the disk is full")
				err := outfile.Save(path, func(path string) error { return errors.Join(os.WriteFile(path, content, 0o644), full) })
				require.ErrorIs(t, err, full)
			}
		}
		assert.Equal(t, want, describeDir(t, dir), steps)
	}
}

func TestOutfileInParallel(t *testing.T) {
	dir := t.TempDir()
	for _, content := range []string{"first", "second"} {
		failures := parallel.Map(8, func(i int) error {
			return outfile.WriteFile(filepath.Join(dir, fmt.Sprint("größe ", i)), []byte(content))
		})
		require.NoError(t, errors.Join(failures...))
	}
	assert.NotContains(t, describeDir(t, dir), "first")
}

func TestOutfileLocksOutOtherProcesses(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot lock a directory")
	}
	const processes, files = 4, 50
	if dir := subprocess.Input(); dir != "" {
		for i := range files {
			require.NoError(t, outfile.Link("result", filepath.Join(dir, fmt.Sprint(os.Getpid(), "-", i))))
		}
		return
	}
	dir := t.TempDir()
	failures := parallel.Map(processes, func(int) error {
		return subprocess.Test{Input: dir}.Command(t).Run()
	})
	require.NoError(t, errors.Join(failures...))
	record, err := os.ReadFile(filepath.Join(dir, outfile.RecordName))
	require.NoError(t, err)
	assert.Equal(t, 1+processes*files, strings.Count(string(record), "\n"))
}

func TestOutfileLink(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a", "b", "c"} {
		require.NoError(t, os.WriteFile(name, []byte(name), 0o644))
	}
	if err := os.Symlink("a", "latest"); err != nil {
		t.Skip(err)
	}
	require.NoError(t, outfile.Link("b", "latest"))
	require.NoError(t, outfile.Link("c", "latest"))
	require.ErrorIs(t, outfile.Link("c", "a"), os.ErrExist)
	assert.Equal(t, "a=a b=b c=c latest=c latest.old-1=a", describeDir(t, "."))
}

func TestOutfileNames(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []string{dir, filepath.Join(dir, "2"), filepath.Join(dir, "3")} {
		require.Equal(t, want, outfile.FolderWithout(dir, "gap.svg"))
		require.NoError(t, os.MkdirAll(want, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(want, "gap.svg"), nil, 0o644))
	}
	assert.Equal(t, dir, outfile.FolderWithout(dir, "p99.svg"))
	assert.ErrorContains(t, outfile.WriteFile(filepath.Join(dir, "2"), nil), "a directory with that name exists")
	assert.Equal(t, "grades.csv", outfile.OriginalName("grades.old-12.csv"))
	assert.Equal(t, "ada.old.go", outfile.OriginalName("ada.old.go"))
}

// A corrupt record must never cause a user's file to be treated as ours.
func FuzzOutfileRecord(f *testing.F) {
	for _, record := range []string{"", `"a" `, `"a`, `"a" ` + strings.Repeat("0", 64) + "\r\n", "\x00\x00"} {
		f.Add([]byte(record))
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, outfile.RecordName), record, 0o644))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "a"), []byte("mine"), 0o644))
		require.NoError(t, outfile.WriteFile(filepath.Join(dir, "a"), []byte("new")))
		assert.Contains(t, describeDir(t, dir), "a=new a.old-1=mine")
	})
}
