package seeded

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

func TestSocketMisuse(t *testing.T) {
	o := options(t, "sockets")
	o.Tags = "wrong"
	o.Run = "Bug|Refused"
	o.Shrink = 0
	all := results(t, o, VerdictViolation)
	require.Len(t, all, 7)
	for name, r := range all {
		if strings.HasPrefix(name, "TestBug") {
			assert.Equal(t, VerdictViolation, r.Verdict, name)
		} else {
			assert.Equal(t, VerdictUnknown, r.Verdict, name)
		}
	}
}

func TestPausesAreLimited(t *testing.T) {
	o := options(t, "sockets")
	o.Tags = "pauses"
	o.Run = "ManyRequests"
	o.Seeds = 1
	o.Shrink = 0
	for planOf(o.Seed).every != 4 || planOf(o.Seed).pause != 5*time.Millisecond { // find a seed with the maximum amount of pausing
		o.Seed++
	}
	results(t, o, VerdictOK)
}

func TestCorrectChildProcessesPass(t *testing.T) {
	o := options(t, "daemons")
	o.Run = "OK"
	o.Seeds = testflags.SlowAmount(3, 60)
	o.AllOutput = true
	assert.Contains(t, results(t, o, VerdictOK)["TestOKPrints"].Output, "zero\none\ntwo\nthree\nfour\n")
	left, err := filepath.Glob("testdata/daemons/socket-*")
	require.NoError(t, err)
	assert.Empty(t, left)
}

func TestFindsBugsInChildProcesses(t *testing.T) {
	o := options(t, "daemons")
	o.Run = "Bug|Grandchild"
	all := results(t, o, VerdictViolation)
	for name, r := range all {
		require.Len(t, r.Causes, 1, name)
		assert.Empty(t, r.Problem, name)
	}
	twice := all["TestBugVotesTwice"]
	assert.Less(t, twice.Failed, twice.Seeds)
	assert.Regexp(t, "after main/voterd.go:31|before main/voterd.go:32", fmt.Sprint(twice.Causes[0].Shrunk.Switches))
	assert.Contains(t, all["TestBugPanics"].Causes[0].Cause, "main/voterd.go:46: panic: runtime error: index out of range")
	for _, name := range []string{"TestBugDeadlock", "TestBugNoAnswer"} {
		assert.Contains(t, fmt.Sprint(all[name].Causes[0].Goroutines), "sync.Mutex.Lock [main/voterd.go:29 in vote", name)
	}
	assert.Equal(t, VerdictUnknown, all["TestGrandchild"].Verdict)
}

func TestSpinningChildProcessTimesOut(t *testing.T) {
	testflags.OnlyExhaustive(t)
	o := options(t, "daemons")
	o.Run = "Spins"
	o.Seeds = 1
	o.RealTimeout = 3 * time.Second
	found := results(t, o, VerdictUnknown)["TestSpins"].Causes[0]
	assert.Contains(t, found.Cause, "increase --real-timeout")
	assert.Contains(t, fmt.Sprint(found.Goroutines), "main/voterd.go")
}

func TestRaceInChildProcess(t *testing.T) {
	testflags.OnlyExhaustive(t)
	o := options(t, "daemons", "sockets")
	o.Race = true
	o.Seeds = 2
	o.Skip = "Bug|Grandchild|Spins|Broken|BuildsFirst"
	for name, r := range results(t, o, VerdictViolation) {
		if name == "TestRace" {
			require.Len(t, r.Causes, 1)
			assert.Equal(t, "main/voterd.go:55 and main/voterd.go:58: data race", r.Causes[0].Cause)
		} else if !assert.Equal(t, VerdictOK, r.Verdict, name) {
			t.Log(r.Problem, r.Causes[0].Output)
		}
	}
}

// The test simulates a student who builds the server, and then fixes it without rebuilding. It also verifies that
// the correct tests pass on the real Linux kernel.
func TestStaleChildBinaryIsRebuilt(t *testing.T) {
	testflags.OnlyExhaustive(t)
	o := options(t)
	module := t.TempDir()
	require.NoError(t, os.CopyFS(module, os.DirFS("testdata")))
	dir := filepath.Join(module, "daemons")
	testflags.NeverCache()
	for _, line := range []string{"build -o main/voterd main/voterd.go", "test -vet=off -run OK", "test -vet=off ../sockets"} {
		c := exec.Command("go", strings.Fields(line)...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	o.Packages = []string{dir}
	o.Run = "VotesTwice"
	before := results(t, o, VerdictViolation)["TestBugVotesTwice"]

	file := filepath.Join(dir, "main", "voterd.go")
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	fixed := strings.Replace(string(source), "\tmu.Unlock()\n\tmu.Lock()\n", "", 1)
	require.NoError(t, os.WriteFile(file, []byte(fixed), 0o644))
	assert.NotEqual(t, before.Source, results(t, o, VerdictOK)["TestBugVotesTwice"].Source)

	o.Seeds = 1
	o.Run = "BuildsFirst"
	results(t, o, VerdictOK)
	o.Run = "Broken"
	_, err = Test(t.Context(), o)
	assert.ErrorContains(t, err, "broken.go:4:15: undefined: missing")
}

func TestFindProgram(t *testing.T) {
	const main = "package main\nfunc main() {}\n"
	module, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	for name, text := range map[string]string{
		"go.mod": "module course\n", "main/a.go": main, "main/b.go": main, "main/flags.go": "package main\n", "main/a_test.go": "package main\n",
		"cmd/server/main.go": main, "cmd/b/main.go": main, "main/script": "#!/bin/sh\n",
	} {
		path := filepath.Join(module, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	for path, want := range map[string]string{
		"main/b":      "/main [b.go flags.go]",
		"bin/a":       "/main [a.go flags.go]",
		"bin/server":  "/cmd/server [main.go]",
		"bin/b":       "multiple programs have that name",
		"main/script": notInModule.Error(),
		"main/flags":  fs.ErrNotExist.Error(),
		"../server":   fs.ErrNotExist.Error(),
	} {
		assert.Contains(t, fmt.Sprint(findProgram(module, filepath.Join(module, path))), want, path)
	}
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(module, link))
	assert.Contains(t, fmt.Sprint(findProgram(link, filepath.Join(module, "main", "a"))), "/link/main [a.go")

	p, err := programOfPackage(module, "course/cmd/b")
	require.NoError(t, err)
	assert.Equal(t, program{dir: filepath.Join(module, "cmd", "b")}, p)
	_, err = programOfPackage(module, "cmd/b")
	assert.Equal(t, notInModule, err)
}
