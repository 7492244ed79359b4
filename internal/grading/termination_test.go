package grading_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/testing/testflags"
)

// endings lists ways in which a solution can terminate the process, with the cause that the report must
// state. The later cases force the grader to recompile the exercise.
var endings = []struct{ code, cause string }{
	{`log.Fatalf("no %s", "luck")`, "log.Fatalf: no luck"},
	{`runtime.Goexit()`, "runtime.Goexit"},
	{`panic("no luck")`, "no luck"},
	{`go func() { panic("no luck") }(); time.Sleep(time.Minute)`, "panic: no luck"},
	{`new(sync.Mutex).Unlock()`, "fatal error: sync: unlock of unlocked mutex"},
	{`var f func(); f = func() { f() }; f()`, "fatal error: stack overflow"},
	{`defer func() { recover() }(); os.Exit(0)`, "os.Exit(0)"},
	{`exit := os.Exit; exit(3)`, "os.Exit(3)"},
	{`syscall.Exit(0)`, "syscall.Exit(0)"},
	{`l := log.New(io.Discard, "", 0); l.Fatal("no luck")`, "l.Fatal"},
	{`p, _ := os.FindProcess(os.Getpid()); p.Kill(); time.Sleep(time.Minute)`, "p.Kill"},
}

const (
	commonEndings = 7
	endingFile    = `package %s
import ("io"; "log"; "os"; "runtime"; "sync"; "syscall"; "time")
func init() { if os.Getenv("EARLY") != "" { giveUp() } }
func giveUp() { switch os.Getenv("ENDING") {
%s}}
`
	firstEndingLine = 5
)

// If a solution terminates the process, the report identifies the responsible line, and the other parts
// of the exercise keep their points.
func TestSolutionThatTerminatesProcess(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlyExhaustive(t) // links many programs
	for _, c := range []struct {
		exercise, before string
		points, endings  int
	}{
		{"lease", "q.Dead = append", 85, len(endings)},
		{"acceptor", "a.send(from, synod.Nack{Number: m.Number", 20, commonEndings},
		{"commit", "holders := 0", 0, commonEndings},
		{"orders", "outbox.Remove(", 0, commonEndings},
		{"raft", "s.Snapshot = s.Machine.Snapshot()", 70, commonEndings},
		{"paxos", "s.Promises[from] = m", 0, commonEndings},
	} {
		t.Run(c.exercise, func(t *testing.T) {
			dir := copyExercise(t, c.exercise)
			grade := compileWithEndings(t, dir, edited(t, solutionOf(t, c.exercise), c.before, "giveUp()\n"+c.before))
			for i, e := range endings[:c.endings] {
				report := grade(fmt.Sprint("ENDING=", i))
				assert.Contains(t, report, fmt.Sprintf(" %d of 100 points", c.points))
				assert.Contains(t, report, fmt.Sprintf("(in end.go:%d)", firstEndingLine+i))
				assert.Contains(t, report, e.cause)
			}
			assert.Contains(t, grade("ENDING=0", "EARLY=1"), "0 points: before grading began, your code terminated the process (in end.go:5)")
		})
	}
}

// copyExercise returns a module that contains only the exercise. An overlay is not enough, because the grader
// reads the files.
func copyExercise(t *testing.T, exercise string) (dir string) {
	dir = filepath.Join(t.TempDir(), exercise)
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(exercisesDir, exercise))))
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		header := fmt.Sprintf("module quorumlab/student\nrequire quorumlab v0.0.0\nreplace quorumlab => %q", root)
		text = []byte(strings.Replace(string(text), "module quorumlab", header, 1))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
	return dir
}

// compileWithEndings returns a function that grades a solution with the given environment variables.
func compileWithEndings(t *testing.T, dir, solution string) (grade func(variables ...string) string) {
	exercise := filepath.Base(dir)
	var cases strings.Builder
	for i, e := range endings {
		fmt.Fprintf(&cases, "case \"%d\": %s\n", i, e.code)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, exercise+".go"), []byte(solution), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "end.go"), fmt.Appendf(nil, endingFile, exercise, &cases), 0o644))
	program := filepath.Join(dir, "grade.exe")
	testflags.NeverCache()
	build := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", program)
	build.Dir = dir
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return func(variables ...string) string {
		run := exec.Command(program, "-test.paniconexit0", "-grade", "-quorumlab.seeds=2")
		run.Dir = dir
		run.Env = append(run.Environ(), variables...)
		out, _ := run.CombinedOutput()
		assert.Equal(t, 1, run.ProcessState.ExitCode(), "%s", out)
		return string(out)
	}
}
