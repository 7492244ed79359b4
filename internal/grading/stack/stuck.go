package stack

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	maxStuckLines = 4  // limits the positions that Stuck reports
	samples       = 40 // the number of stack traces that Stuck compares
)

var (
	// frame matches a stack frame, and captures its function call and its location.
	frame = regexp.MustCompile(`(?m)^(\S.*)\n(\t.*)`)
	// busy matches the header of a goroutine that is not blocked.
	busy = regexp.MustCompile(`^goroutine \d+ [^\[\n]*\[(running|runnable)`)
)

// Stuck returns the position of a call to the student's code that has not returned, formatted as
// " (in raft.go:40, called from raft.go:25)", or "" if there is no such call. The stacks function returns
// the traces of all goroutines, and the grader must already have stopped making progress.
//
// An endless loop may spend its time in a correct helper, so Stuck takes multiple samples, and omits the
// calls that return. It includes the callers in case every sample is in that helper.
func Stuck(stacks func() []byte) string {
	lines := awaitedCall(stacks())
	for range samples - 1 {
		time.Sleep(time.Millisecond)
		lines = withoutReturnedCalls(lines, awaitedCall(stacks()))
	}
	if len(lines) == 0 {
		return ""
	}
	lines = slices.Compact(lines)
	return " (in " + strings.Join(lines[:min(len(lines), maxStuckLines)], ", called from ") + ")"
}

// awaitedCall returns the positions of the call that the grader is waiting for, innermost first.
func awaitedCall(stacks []byte) (lines []string) {
	for goroutine := range strings.SplitSeq(string(stacks), "\n\n") {
		found := pendingCall(goroutine)
		// A blocked call may only be waiting for a lock that a busy call holds.
		if len(found) > 0 && busy.MatchString(goroutine) {
			return found
		}
		if len(lines) == 0 {
			lines = found
		}
	}
	return lines
}

// withoutReturnedCalls removes the positions of the calls that must have returned before a later sample.
func withoutReturnedCalls(lines, later []string) []string {
	for depth := 1; depth <= min(len(lines), len(later)); depth++ {
		if depth == len(later) || lines[len(lines)-depth] != later[len(later)-depth] {
			return lines[len(lines)-depth:]
		}
	}
	return lines
}

// describeFrame returns the position of a frame, or the name of its function if the line is unknown.
// The compiler assigns line 1 to the jump in an empty loop.
func describeFrame(call, position string) string {
	if !strings.HasSuffix(position, ":1") {
		return position
	}
	qualified, _, _ := strings.CutLast(call, "(")
	_, function, _ := strings.Cut(path.Base(qualified), ".")
	return "function " + function
}

// pendingCall returns the student's positions in the trace of one goroutine, innermost first. It
// returns nil for two kinds of goroutine that the grader is not waiting for: those that are themselves
// waiting for the grader, and those that the student's code started.
func pendingCall(goroutine string) (lines []string) {
	goroutine, _, _ = strings.Cut(goroutine, "\ncreated by ")
	calledByGrader := false
	for _, m := range frame.FindAllStringSubmatch(goroutine, -1) {
		call, position := m[1], Lines(m[2])
		switch {
		case len(position) > 0:
			lines = append(lines, describeFrame(call, position[0]))
			calledByGrader = false
		case !strings.HasPrefix(call, "quorumlab/"):
		case len(lines) == 0 && !busy.MatchString(goroutine):
			return nil
		default:
			calledByGrader = true
		}
	}
	if !calledByGrader {
		return nil
	}
	return lines
}
