package grading_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/testing/testflags"
)

// gradeReleased is a test for package acceptor that logs the grade. Its argument is the percentage
// of the states to explore.
const gradeReleased = `package acceptor

import (
	"testing"

	"quorumlab/docs/exercises/grading"
)

func TestReleased(t *testing.T) {
	earned, _ := grading.Grade(parts(New, states*%d/100)).Points()
	t.Logf("earned %%d points", earned)
}
`

// Students may rename the skeleton's helper methods, so New is the only name that the grader may
// depend on. The solution in testdata uses different names from the current skeleton.
func TestReleasedAcceptorKeepsItsGrade(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	solution, err := os.ReadFile(filepath.Join("testdata", "acceptor-0.11.go.txt"))
	require.NoError(t, err)
	dir := filepath.Join(exercisesDir, "acceptor")
	overlay := writeOverlay(t, map[string]string{
		filepath.Join(dir, "acceptor.go"):      string(solution),
		filepath.Join(dir, "released_test.go"): fmt.Sprintf(gradeReleased, testflags.SlowAmount(glance, 100)),
	})
	testflags.NeverCache()
	out, err := exec.Command("go", "test", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-run", "^TestReleased$", "-v", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "earned 100 points")
}
