package grading_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/testing/testflags"
)

// goTest runs go test in a copy of an exercise that contains the solution, or the skeleton if solution
// is empty.
func goTest(t *testing.T, exercise, solution string, flags ...string) (output string, passed bool) {
	dir := copyExercise(t, exercise)
	if solution != "" {
		require.NoError(t, os.WriteFile(filepath.Join(dir, exercise+".go"), []byte(solution), 0o644))
	}
	testflags.NeverCache()
	run := exec.Command("go", append([]string{"test", "-vet=off", "-ldflags=-w", "."}, flags...)...)
	run.Dir = dir
	out, err := run.CombinedOutput()
	return string(out), err == nil
}

// An editor runs the tests without -grade, and "ok" must then mean what it means with -grade.
func TestStartedExerciseIsGradedWithoutTheFlag(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t) // links three programs
	solution := solutionOf(t, "lease") + "\n// GAP: the student has left this line\n"
	out, passed := goTest(t, "lease", edited(t, solution, "m.until > now", "m.until >= now"))
	assert.False(t, passed)
	assert.Contains(t, out, "35 of 100 points")

	out, passed = goTest(t, "lease", solution, "-v")
	assert.True(t, passed, out)
	assert.Contains(t, out, "100 of 100 points")

	out, passed = goTest(t, "lease", "", "-v", "-run=TestGrade")
	assert.True(t, passed, out)
	assert.Contains(t, out, "--- SKIP: TestGrade")
}

// While one machine hangs, the others are waiting in the student's code too.
func TestHangIsBlamedOnItsLine(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlyExhaustive(t) // waits for grading.CallLimit in each case
	const spin = "for i := 0; i >= 0; i = i * i % 7 {}"
	for _, c := range []struct{ exercise, before, hang string }{
		{"orders", "outbox.Remove(", spin},
		{"orders", "delivery := queue.Receive()", spin},
		{"orders", "delivery := queue.Receive()", "for { time.Sleep(time.Second) }"},
		{"acceptor", "a.send(from, synod.Nack{Number: m.Number", "select {}"},
		{"raft", "s.Snapshot = s.Machine.Snapshot()", spin},
		{"paxos", "s.Promises[from] = m", "select {}"},
	} {
		solution := edited(t, solutionOf(t, c.exercise), c.before, "if true { "+c.hang+" }\n"+c.before)
		before, _, _ := strings.Cut(solution, c.hang)
		out, _ := goTest(t, c.exercise, solution, "-grade", "-quorumlab.seeds=2")
		first := regexp.MustCompile(c.exercise + `\.go:\d+`).FindString(out)
		assert.Equal(t, fmt.Sprintf("%s.go:%d", c.exercise, strings.Count(before, "\n")+1), first, out)
	}
}
