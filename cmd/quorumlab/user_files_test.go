package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
)

// writer is a command line that writes files to the current directory, under names that the user
// did not choose.
type writer struct {
	line    string // CLONE stands for the repository's root directory
	exit    int
	only    func(testing.TB) // restricts a slow case to the appropriate test tier
	prepare func(*testing.T) // creates the command's input files
}

const smallStudy = "compare steady --set duration=1s --set clients=1 --vary servers=1,3 --measure p50 --seeds 3"

var writers = []writer{
	{line: "check CLONE/docs/transactions.json --out out", exit: exitViolation},
	{line: "check CLONE/docs/course/stale-read.jsonl --out .", exit: exitViolation, only: testflags.OnlySlow},
	{line: "run steady --set duration=1s --set clients=1 --trace --out out", only: testflags.OnlySlow},
	{line: "run steady --set duration=1s --set clients=1 --seeds 3 --out out", only: testflags.OnlySlow},
	{line: "replay replay.json --out .", exit: exitViolation, only: testflags.OnlyExhaustive, prepare: saveFailingRun},
	{line: "shrink replay.json --runs 1", only: testflags.OnlySlow, prepare: saveFailingRun},
	{line: "compare leader-crash cost", only: testflags.OnlyExhaustive},
	{line: smallStudy, only: testflags.OnlySlow},
	{line: "merge study.jsonl", only: testflags.OnlySlow, prepare: saveStudy},
	{line: "experiment dueling-proposers --trials 200 --out out", only: testflags.OnlySlow},
	{line: "play --out site", only: testflags.OnlySlow, prepare: cacheEngine},
	{line: "maelstrom test -w broadcast --node-count 1 --time-limit 1 --bin CLONE/programs/maelstrom/testdata/broadcast.py", only: testflags.OnlySlow, prepare: needPython},
	{line: "grade class --exercise orders", only: testflags.OnlyExhaustive, prepare: saveSubmissions},
	{line: "bugs vote-twice --shrink=false --out out", only: testflags.OnlyExhaustive},
	{line: "drill quorumlab --for 5s --faults kill", only: testflags.OnlyExhaustive},
}

func TestWritersTableCoversEveryCommand(t *testing.T) {
	var visit func(parent *cobra.Command, prefix string)
	visit = func(parent *cobra.Command, prefix string) {
		for _, c := range parent.Commands() {
			name := prefix + c.Name() + " "
			hasRow := slices.ContainsFunc(writers, func(w writer) bool { return strings.HasPrefix(w.line, name) })
			assert.True(t, hasRow || c.Flag("out") == nil, "%shas --out; add a row to writers", name)
			visit(c, name)
		}
	}
	visit(newRoot(nil, nil), "")
}

// TestUserFilesSurvive runs each command to learn which files it writes, replaces those files with
// the user's own, and checks that running the command again loses none of them. The test command
// is covered by a separate table in internal/tools/seeded.
func TestUserFilesSurvive(t *testing.T) {
	clone := root(t)
	for _, w := range writers {
		t.Run(strings.Fields(w.line)[0], func(t *testing.T) {
			if w.only != nil {
				w.only(t)
			}
			t.Chdir(t.TempDir())
			if w.prepare != nil {
				w.prepare(t)
			}
			inputs := readTree(t)
			require.Empty(t, w.run(t, clone))
			var results []string
			for path := range readTree(t) {
				if _, isInput := inputs[path]; !isInput {
					results = append(results, path)
				}
			}
			require.NotEmpty(t, results)
			require.Empty(t, w.run(t, clone), "unchanged results must be overwritten without a backup")

			for _, change := range []func(*testing.T, string){editResult, replaceByLink} {
				for _, path := range results {
					change(t, path)
				}
				w.assertNothingLost(t, clone, results)
			}
		})
	}
}

// run runs the command, and returns the notices that it prints about the user's files.
func (w writer) run(t *testing.T, clone string) string {
	words := strings.Fields(w.line)
	for i := range words {
		words[i] = strings.Replace(words[i], "CLONE", clone, 1)
	}
	notices, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	defer notices.Close()
	defer func(real *os.File) { os.Stderr = real }(os.Stderr)
	os.Stderr = notices
	code, out, complaint := call(words...)
	require.Equal(t, w.exit, code, "%s%s", out, complaint)
	said, err := os.ReadFile(notices.Name())
	require.NoError(t, err)
	return string(said)
}

// assertNothingLost runs the command in a directory where every file belongs to the user, and
// checks that each file is either untouched or moved to a path that the command reports.
func (w writer) assertNothingLost(t *testing.T, clone string, results []string) {
	before := readTree(t)
	said := w.run(t, clone)
	after := readTree(t)
	pathOf := make(map[string]string)
	for path, content := range after {
		pathOf[content] = path
	}
	for path, content := range before {
		if after[path] == content {
			continue
		}
		assert.Contains(t, results, path, "only files that conflict with a result may be moved")
		assert.FileExists(t, path)
		if assert.NotEmpty(t, pathOf[content], "%s is lost", path) {
			assert.Contains(t, said, filepath.ToSlash(pathOf[content]))
		}
	}
}

// editResult overwrites a result and adds two files next to it, one of which takes the first name
// that a backup would use.
func editResult(t *testing.T, path string) {
	extension := filepath.Ext(path)
	stem := strings.TrimSuffix(path, extension)
	require.NoError(t, os.Remove(path))
	for _, name := range []string{path, stem + "-notes" + extension, stem + ".old-1" + extension} {
		require.NoError(t, os.WriteFile(name, []byte("the user's "+name), 0o644))
	}
}

// replaceByLink replaces a result with a symbolic link to one of the user's files.
func replaceByLink(t *testing.T, path string) {
	target, err := filepath.Abs(path + "-target" + filepath.Ext(path))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(target, []byte("the user's "+target), 0o644))
	require.NoError(t, os.Remove(path))
	if err := os.Symlink(target, path); err != nil {
		t.Skip("cannot test symbolic links, but the other checks ran: ", err)
	}
}

// readTree returns the contents of the files and links under the current directory, excluding
// outfile's records.
func readTree(t *testing.T) map[string]string {
	files := make(map[string]string)
	require.NoError(t, filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == outfile.RecordName {
			return err
		}
		if target, err := os.Readlink(path); err == nil {
			files[path] = "a link to " + target
			return nil
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	}))
	return files
}

func saveFailingRun(t *testing.T) {
	dir := t.TempDir()
	const staleRead = "sandbox-reads/backup/1?v=8&faults=partition,start=300ms,side=S1;request,at=400ms,from=C1,to=S1;request,at=700ms,from=C1,to=S2"
	code, _, complaint := call("run", staleRead, "--out", dir)
	require.Equal(t, exitViolation, code, complaint)
	require.NoError(t, os.Rename(filepath.Join(dir, "sandbox-reads-backup-1-replay.json"), "replay.json"))
}

func saveStudy(t *testing.T) {
	code, _, complaint := call(append(strings.Fields(smallStudy), "--results", "study.jsonl", "--out", t.TempDir())...)
	require.Equal(t, exitOK, code, complaint)
}

// saveSubmissions writes two submissions: one whose feedback is an HTML page, and one whose
// feedback is plain text.
func saveSubmissions(t *testing.T) {
	unsolved, err := quorumlab.Exercises.ReadFile("docs/exercises/orders/orders.go")
	require.NoError(t, err)
	class := writeTempTree(t, map[string]string{"ada.go": string(unsolved), "bob.go": "package orders\nvar a = b\nvar c = d\n"})
	require.NoError(t, os.Rename(class, "class"))
}

// cacheEngine caches a stub engine, so that play does not spend a minute compiling the real one.
func cacheEngine(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(cache, "quorumlab"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(cache, "quorumlab", "engine-"+quorumlab.ID()+".js"), []byte("// an engine"), 0o644))
}

func needPython(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
}
