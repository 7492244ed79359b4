package resultpage

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gofrs/flock"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
)

// entryPoint imitates lab.Test, and calls body in the subtest of each protocol.
func entryPoint(t *testing.T, body func(t *testing.T)) {
	page := Begin(t, "")
	for _, name := range []string{"raft", "paxos"} {
		part := page.AddProtocol(name)
		t.Run(name, func(t *testing.T) {
			part.Start(t)
			For(t).AddFiles(Files{Dir: touch(t, t.ArtifactDir(), "sequence.svg")})
			body(t)
		})
	}
}

var repetitions int

// TestChild imitates a user's test. It runs in a separate process, because it needs -artifacts.
func TestChild(t *testing.T) {
	pass := func(*testing.T) {}
	violate := func(t *testing.T) { Errorf(t, "two leaders") }
	switch subprocess.Input() {
	case "pass":
		entryPoint(t, pass)
	case "violation":
		entryPoint(t, violate)
	case "unknown":
		entryPoint(t, func(t *testing.T) { NoVerdictf(t, "timed out") })
	case "expected":
		entryPoint(t, func(t *testing.T) { For(t).Report(Expected, "stale read") })
	case "assertion inside":
		entryPoint(t, (*testing.T).FailNow)
	case "assertion after":
		entryPoint(t, pass)
		t.FailNow()
	case "assertion in cleanup":
		entryPoint(t, pass)
		t.Cleanup(t.Fail)
	case "assertion in final cleanup": // runs after the page is written
		t.Cleanup(t.Fail)
		entryPoint(t, pass)
	case "panic after":
		entryPoint(t, pass)
		panic("oops")
	case "panic inside":
		entryPoint(t, func(*testing.T) { panic("oops") })
	case "skip":
		entryPoint(t, pass)
		t.SkipNow()
	case "invalid":
		Begin(t, "")
		Fatalf(t, "invalid field")
	case "no figures":
		Begin(t, "")
	case "twice":
		entryPoint(t, pass)
		entryPoint(t, violate)
	case "flaky":
		entryPoint(t, pass)
		repetitions++
		assert.Greater(t, repetitions, 1)
	case "old table":
		t.Run("old", func(t *testing.T) { entryPoint(t, violate) })
	case "table":
		for i := range 12 {
			t.Run(fmt.Sprint(i/3, "-", i%3), func(t *testing.T) {
				t.Parallel()
				entryPoint(t, pass)
			})
		}
	case "hold lock":
		root, _ := testflags.ArtifactRoot()
		defer lock(root)()
		fmt.Println("locked")
		_, _ = io.ReadAll(os.Stdin)
	default:
		t.Skip("only runs as a child process")
	}
}

func child(t *testing.T, dir, mode string, flags ...string) *exec.Cmd {
	return subprocess.Test{Name: "TestChild", Input: mode, Artifacts: dir, Flags: flags}.Command(t)
}

// runChild runs TestChild, which may fail, and returns the page.
func runChild(t *testing.T, dir, mode string, flags ...string) string {
	output, _ := child(t, dir, mode, flags...).CombinedOutput()
	path := filepath.Join(dir, "_artifacts", pageName)
	require.FileExists(t, path, "%s", output)
	return read(t, path)
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ mode, verdict, text string }{
		{"pass", "passed", "paxos: passed"},
		{"violation", "failed", "two leaders"},
		{"unknown", "no verdict", "paxos: no verdict"},
		{"expected", "expected violation occurred", "raft: expected violation"},
		{"assertion inside", "failed", "raft: failed"},
		{"assertion after", "failed", "raft: no violation found"},
		{"assertion after", "failed", "\tt.FailNow()\n"},
		{"assertion inside", "failed", "stopped at <code>finish_test.go:"},
		{"assertion in cleanup", "failed", unrecordedFailure},
		{"assertion in final cleanup", "passed", "Quorumlab checks passed"},
		{"panic after", "failed", unrecordedFailure},
		{"panic inside", "failed", "raft: failed"},
		{"skip", "skipped", "paxos: passed"},
		{"invalid", "failed", "invalid field"},
		{"twice", "failed", "2 of 2"},
		{"flaky", "failed", unrecordedFailure},
	} {
		t.Run(c.mode, func(t *testing.T) {
			page := runChild(t, t.TempDir(), c.mode, "-test.count=2")
			assert.Equal(t, []string{"TestChild " + c.verdict}, headings(page))
			assert.Contains(t, page, c.text)
		})
	}
}

func TestResultsPathIsPrintedOncePerTest(t *testing.T) {
	dir := t.TempDir()
	output, _ := child(t, dir, "twice").CombinedOutput()
	assert.Equal(t, 1, strings.Count(string(output), dir), "%s", output)
	assert.Contains(t, string(output), "Results: "+filepath.Join(dir, "_artifacts", pageName)+"\n")
}

func TestRerunOfOneProtocol(t *testing.T) {
	dir := t.TempDir()
	runChild(t, dir, "violation")
	page := runChild(t, dir, "pass", "-test.run=TestChild/raft", "-seed=7", "-test.short")
	assert.Equal(t, []string{"TestChild failed"}, headings(page))
	assert.Contains(t, page, "raft: passed<")
	assert.Contains(t, page, "paxos: failed in an earlier run")
	assert.Regexp(t, `TestChild\$\S* -artifacts$`, find(page, `To reproduce: <code>(.*)</code>`)[0])
	assert.Equal(t, []string{"two leaders"}, find(page, `"synopsis">(.*?)<`))

	page = runChild(t, dir, "pass", "-test.run=TestChild/paxos")
	assert.Equal(t, []string{"TestChild passed"}, headings(page))
	assert.NotContains(t, page, "two leaders")
	assert.Contains(t, page, "resultpage -run TestChild/raft -short -seed 7 -artifacts<")
}

func TestRerunRemovesStaleFailuresFromPage(t *testing.T) {
	dir := t.TempDir()
	runChild(t, dir, "violation")
	assert.Empty(t, headings(runChild(t, dir, "no figures")))

	runChild(t, dir, "old table")
	assert.Equal(t, []string{"TestChild/old failed", "TestChild/0-0 passed"}, headings(runChild(t, dir, "table", "-test.run=TestChild/0-0")))
	remaining := headings(runChild(t, dir, "table"))
	assert.Len(t, remaining, 12)
	assert.NotContains(t, remaining, "TestChild/old failed")
}

func TestParallelProcessesSurviveAKilledWriter(t *testing.T) {
	dir := t.TempDir()
	root := filepath.Join(dir, "_artifacts")
	probe := flock.New(filepath.Join(touch(t, filepath.Join(root, fragmentDir)), "lock"))
	defer probe.Close()
	holder := child(t, dir, "hold lock")
	_, err := holder.StdinPipe()
	require.NoError(t, err)
	output, err := holder.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, holder.Start())
	require.True(t, bufio.NewScanner(output).Scan())
	isFree, err := probe.TryLock()
	require.NoError(t, err)
	require.False(t, isFree)

	var writers []*exec.Cmd
	for i := range 4 {
		writers = append(writers, child(t, dir, "table", fmt.Sprint("-test.run=TestChild/", i, "-")))
		require.NoError(t, writers[i].Start())
	}
	require.NoError(t, holder.Process.Kill())
	require.Error(t, holder.Wait())
	for _, writer := range writers {
		require.NoError(t, writer.Wait())
	}
	assert.Len(t, headings(read(t, filepath.Join(root, pageName))), 12)
	assert.Equal(t, []string{pageName}, listFiles(root), "no process may mistake the page for the user's")
}

func TestRerunCommandNamesFileInAnyClone(t *testing.T) {
	path, err := filepath.Abs("replay.json")
	require.NoError(t, err)
	page := runChild(t, t.TempDir(), "violation", "-schedule="+path)
	assert.Contains(t, page, "-schedule ./replay.json")
}
