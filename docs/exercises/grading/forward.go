// Package grading grades a programming exercise and prints the score with an explanation of each failure.
//
// An exercise is a package with code for the student to complete, plus a test that passes a list of
// [Part] values to [Test]. The student runs that test with the -grade flag:
//
//	go test ./docs/exercises/commit -grade
//
// The subdirectories raft, paxos and orders provide the parts of those exercises, and each contains
// a reference solution. Package cluster defines exercises in which students implement a server.
//
// Exercises import this package so that they still compile when copied to another module. It
// forwards to [quorumlab/internal/grading], which contains the implementation and its tests.
package grading

import (
	"testing"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/acceptor"
	"quorumlab/node"
)

// CallLimit is the maximum wall-clock time that one call to the student's code may take.
const CallLimit = grading.CallLimit

// Part is one separately scored task in an exercise.
//
// Name, Points and Asks specify the task's name, its maximum score and a one-sentence description.
// Needs lists the parts that must pass first. The part earns all its points if Try returns nil;
// otherwise the report shows the error, which may be a [Counterexample].
//
// The remaining fields are optional. Simple tests only the simple cases, and earns half the points
// if it passes when Try has failed or a prerequisite has earned only half. Warn runs after Try and
// returns a warning that costs no points, or "". Unlimited disables the time and memory limits, for a
// part that enforces its own limits or runs the student's code in another process.
type Part = grading.Part

// Counterexample is an error that describes a failing case in detail. Text is the error message,
// and Page is the path of an optional HTML page that illustrates the failure (see [Page]). Summary
// replaces Text in the table that "quorumlab grade" writes, and defaults to the first sentence of Text.
type Counterexample = grading.Counterexample

// Mark is the result of grading the [Part] in its Part field. Wrong explains the failure and is
// empty if the part passed. Half reports whether a failed part passed its simple cases. Page is the
// path of the counterexample's page, if any, and Warning is the result of the part's Warn function.
// The Points method returns the score.
type Mark = grading.Mark

// Report is a slice that contains one [Mark] for each part of an exercise. Its Points method returns
// the score and the maximum score, Done reports whether the two are equal, and String formats the
// scores as a table followed by the failures and warnings.
type Report = grading.Report

// Result is one JSON line in the file that [Test] writes for the -grade.results flag and that
// "quorumlab grade" reads. The file contains one line for each part, followed by a line in which
// only Done is set.
type Result = grading.Result

// Test grades the parts, logs the report, and fails t unless every part earns all its points. With
// the -grade flag, if the student's code terminates the process, only the current part fails, and
// grading continues in a new process.
//
// Without -grade, Test skips t unless the package's code differs from the skeleton, whose checksum
// the -skeleton flag records in the file skeleton.sum. If that file is missing, Test always
// requires -grade.
func Test(t *testing.T, parts []Part) {
	t.Helper()
	grading.Test(t, parts)
}

// Grade runs the parts in order in the current process, and returns their results. A part that
// panics earns no points.
func Grade(parts []Part) Report { return grading.Grade(parts) }

// NotNow skips t if [Test] grades a solution in this test run. Call it in tests of the exercise
// itself, so that they do not run while a student's solution is being graded.
func NotNow(t *testing.T) { grading.NotNow(t) }

// Calling restarts the grader's timeout, and must precede each call to the student's code. The
// grader stops a part that neither returns nor calls Calling again within [CallLimit].
func Calling() { grading.Calling() }

// SetInput records a function that describes the input of the following calls to the student's code. If
// one of them does not return, the grader calls describe on another goroutine, and reports the result. A nil
// function clears the input.
func SetInput(describe func() string) { grading.SetInput(describe) }

// Guard runs call, which invokes the student's code in a goroutine other than the part's. If that
// code calls runtime.Goexit, Guard terminates the process so that [Test] can report the line.
func Guard(call func()) { grading.Guard(call) }

// Panicked converts the value returned by recover to an error that includes the file and line of
// the panic in the student's code. Call it from the deferred function that recovered the panic.
func Panicked(reason any) error { return grading.Panicked(reason) }

// Page returns the absolute path for a counterexample page with the given file name, and creates
// the page's directory if necessary. The -grade.pages flag specifies the directory, which defaults
// to "out" in the module root.
func Page(name string) (string, error) { return grading.Page(name) }

// RunGo runs a go subcommand in the given directory, for a part that tests the student's code in
// another program. The replaced map is an overlay from file paths to the contents that the go
// command should use. If the student's code terminates the program, the error identifies the line;
// after any other failure, the error includes the command's output.
func RunGo(folder string, replaced map[string]string, command string, arguments ...string) error {
	return grading.RunGo(folder, replaced, command, arguments...)
}

// NewAcceptorChecker returns the checker that the acceptor exercise uses to compare the replies of a
// single acceptor with the rules in Paxos Made Simple. The checker tries every short sequence of
// requests and crashes, and then the given number of long random sequences.
func NewAcceptorChecker(newAcceptor node.Factory, randomRuns int) *acceptor.Checker {
	return acceptor.NewChecker(newAcceptor, randomRuns)
}
