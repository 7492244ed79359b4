package grading

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"testing"

	"quorumlab/internal/grading/skeleton"
	"quorumlab/internal/grading/supervisor"
)

// These variables hold the grading flags of a test binary. The "quorumlab grade" command sets pages
// and results.
var (
	gradeEnabled bool
	newSkeleton  bool
	pages        string
	results      string
)

// journal records the outcome of each test function, so that grading can resume if the student's
// code terminates the process. It is nil unless this process is a worker started by package
// supervisor.
var journal *supervisor.Journal

// exerciseDir is the directory of the package under test, before any test changes the working directory.
var exerciseDir, _ = os.Getwd()

var gradeFlag = regexp.MustCompile(`^--?grade(=(?i:1|t|true))?$`)

func init() {
	if !testing.Testing() {
		return // register the flags only in test binaries
	}
	flag.BoolVar(&gradeEnabled, "grade", false, "grade your solution")
	flag.BoolVar(&newSkeleton, "skeleton", false, "record the current code as the exercise's skeleton, which is graded only with -grade")
	flag.StringVar(&pages, "grade.pages", "", "write HTML failure reports to `DIR` (default: out in the module root)")
	flag.StringVar(&results, "grade.results", "", "write each part's result to `FILE` as JSON Lines")
	// The student's package is initialized before the flags are parsed, and could exit during
	// initialization, so we look for -grade in os.Args and start the supervisor now.
	if slices.ContainsFunc(os.Args[1:], gradeFlag.MatchString) {
		// Lower the stack limit, because infinite recursion would take seconds to reach the default
		// of 1 GB.
		debug.SetMaxStack(64 << 20)
		journal = supervisor.Start()
	}
}

// isGrading reports whether this test run grades a solution, either because of the -grade flag or
// because the student has started the exercise.
func isGrading(t *testing.T) bool {
	t.Helper()
	if gradeEnabled {
		return true
	}
	changed, err := skeleton.Changed(exerciseDir)
	if err != nil {
		t.Fatalf("cannot compare the exercise with its skeleton: %v", err)
	}
	return changed
}

// NotNow skips t if [Test] grades a solution in this test run. Call it in tests of the exercise
// itself, so that they do not run while a student's solution is being graded.
func NotNow(t *testing.T) {
	t.Helper()
	if isGrading(t) {
		t.Skip("only TestGrade runs while a solution is being graded")
	}
}

// Page returns the absolute path for a counterexample page with the given file name, and creates
// the page's directory if necessary. The -grade.pages flag specifies the directory, which defaults
// to "out" in the module root.
func Page(name string) (string, error) {
	dir := pages
	if dir == "" {
		dir = "out"
		// go test runs in the package directory, so search upwards for the module root.
		for up := "."; len(up) < 40; up = filepath.Join("..", up) {
			if _, err := os.Stat(filepath.Join(up, "go.mod")); err == nil {
				dir = filepath.Join(up, "out")
				break
			}
		}
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, name), os.MkdirAll(dir, 0o755)
}
