package grading

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"testing"

	"quorumlab/internal/grading/supervisor"
)

// The flags of a test binary that grades. quorumlab grade uses the last two.
var (
	gradeEnabled bool
	pages        string
	results      string
)

// journal is nil unless this process is the worker of a supervisor.
var journal *supervisor.Journal

var gradeFlag = regexp.MustCompile(`^--?grade(=(?i:1|t|true))?$`)

func init() {
	if !testing.Testing() {
		return // a command has its own flags
	}
	flag.BoolVar(&gradeEnabled, "grade", false, "grade what you have written")
	flag.StringVar(&pages, "grade.pages", "", "write pages with counterexamples to `DIR` (default: out, in the folder of the project)")
	flag.StringVar(&results, "grade.results", "", "write the result of each part to `FILE`, as lines of JSON")
	// The student's package is initialized before the flags are parsed, and may end the program then.
	if slices.ContainsFunc(os.Args[1:], gradeFlag.MatchString) {
		debug.SetMaxStack(64 << 20) // endless recursion would take seconds to fill the usual gigabyte
		journal = supervisor.Start()
	}
}

// NotNow skips a test of the exercise itself while a student's solution is graded.
func NotNow(t *testing.T) {
	if gradeEnabled {
		t.Skip("-grade runs only TestGrade")
	}
}

// Page returns the path of a new page about a counterexample.
func Page(name string) (string, error) {
	dir := pages
	if dir == "" {
		dir = "out"
		for up := "."; len(up) < 40; up = filepath.Join("..", up) { // go test runs in the folder of the package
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
