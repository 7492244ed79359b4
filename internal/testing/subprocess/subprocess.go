// Package subprocess restarts the test binary, for tests that must fail, set flags, be killed, or
// have a process to themselves.
package subprocess

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const variable = "QUORUMLAB_TEST_CHILD"

// Test specifies a test to run in a child process.
type Test struct {
	Name  string   // full name of the test or subtest; if empty, the calling test
	Input string   // passed to the child, in which [Input] returns it
	Flags []string // additional flags, such as -test.v
	Env   []string // additional environment variables, as NAME=value
	// Artifacts, if not empty, enables -artifacts and specifies the output directory.
	Artifacts string
}

// Command returns the command that runs the test. The child is killed when t ends.
func (c Test) Command(t testing.TB) *exec.Cmd {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(cmp.Or(c.Name, t.Name())), "/", "$/^")
	flags := []string{"-test.run=^" + pattern + "$"}
	if c.Artifacts != "" {
		flags = append(flags, "-test.artifacts", "-test.outputdir="+c.Artifacts)
	}
	command := exec.CommandContext(t.Context(), os.Args[0], append(flags, c.Flags...)...)
	command.Env = slices.Concat(os.Environ(), []string{variable + "=" + c.Input}, c.Env)
	return command
}

// Run runs the test and returns its output, and an error if it failed. If the child cannot be
// started, Run fails t, so that the error is not mistaken for an expected failure.
func (c Test) Run(t testing.TB) (output string, err error) {
	t.Helper()
	command := c.Command(t)
	printed, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatalf("starting the child process: %v", err)
	}
	return string(printed), err
}

// IsChild reports whether this process was started by [Test.Command].
func IsChild() bool {
	_, ok := os.LookupEnv(variable)
	return ok
}

// Input returns the Input field of the [Test] that started this process, or "" in the parent.
func Input() string { return os.Getenv(variable) }
