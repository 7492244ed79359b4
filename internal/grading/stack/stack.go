// Package stack finds a student's code in a stack trace.
package stack

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	// framePosition matches the folder and the line of a call.
	framePosition = regexp.MustCompile(`(?m)^\s*(.*)/([^/\n]*\.go:\d+)`)
	// exerciseDir matches the folder of an exercise, or of a solution. Folders below an exercise are ours.
	exerciseDir = regexp.MustCompile(`docs/exercises/(\w+|grading/\w+/(solution|answer\d+))$`)
	graderDir   = regexp.MustCompile(`(docs/exercises/(grading|disk)|internal/grading)$`)
)

// testedDir is the folder of the package under test, which may be a copy of an exercise in another module.
var testedDir, _ = os.Getwd()

// Lines returns the lines of the student's code in a stack trace, such as "raft.go:25", innermost first.
func Lines(stack string) (lines []string) {
	for _, m := range framePosition.FindAllStringSubmatch(strings.ReplaceAll(stack, `\`, "/"), -1) {
		dir, line := m[1], m[2]
		graded := exerciseDir.MatchString(dir) || dir == filepath.ToSlash(testedDir)
		if graded && !graderDir.MatchString(dir) && !strings.Contains(line, "_test.go:") {
			lines = append(lines, line)
		}
	}
	return lines
}

// InCode says where the student's code is, given a stack trace: " (in raft.go:25)". If it isn't
// there, the text is empty.
func InCode(stack []byte) string {
	lines := Lines(string(stack))
	if len(lines) == 0 {
		return ""
	}
	return " (in " + lines[0] + ")"
}

// Panicked describes a panic, and says where in the student's code it happened.
func Panicked(reason any, stack []byte) error {
	return fmt.Errorf("panic: %v%s", reason, InCode(stack))
}
