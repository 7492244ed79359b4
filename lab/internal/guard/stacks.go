package guard

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/text/shell"
)

// PanicFrames extracts the frames that led to a panic from a stack trace, innermost first.
func PanicFrames(stack []byte) []string {
	_, calls, found := bytes.Cut(stack, []byte("\npanic("))
	if !found {
		return nil
	}
	return frames(calls)
}

// maxFrames is the maximum number of stack frames to print.
const maxFrames = 12

// frames parses a stack trace and returns its frames, innermost first, each with its file and line.
// It omits Go runtime frames and frames that only forward a job, and stops where the simulator called
// the handler.
func frames(stack []byte) (lines []string) {
	here, _ := os.Getwd()
	in := bufio.NewScanner(bytes.NewReader(stack))
	for in.Scan() {
		function := in.Text()
		if !in.Scan() || strings.HasPrefix(function, "quorumlab/sim.(*World)") {
			break
		}
		function, _, _ = strings.CutLast(function, "(") // drop the arguments, which are only raw numbers
		if strings.HasPrefix(function, "runtime.") || !strings.Contains(function, ".") || ForwardsJob(function) {
			continue
		}
		if len(lines) == maxFrames {
			return append(lines, "and more")
		}
		location, _, _ := strings.Cut(strings.TrimSpace(in.Text()), " +0x")
		if near, err := filepath.Rel(here, location); err == nil && filepath.IsLocal(near) {
			location = near
		}
		lines = append(lines, fmt.Sprintf("%s  %s", function, shell.WithoutHome(location)))
	}
	return lines
}

// ForwardsJob reports whether the function with the given qualified name only forwards a call between
// a consumer's handler and package queue. Such frames belong neither in crash points nor in reports.
func ForwardsJob(function string) bool {
	return strings.HasPrefix(function, "quorumlab/lab.(*Job).") || strings.HasPrefix(function, "quorumlab/lab.jobHandler.")
}

// goroutineName returns the name of the calling goroutine as it appears in stack traces, such as
// "goroutine 7".
func goroutineName() string {
	text := make([]byte, 64)
	text = text[:runtime.Stack(text, false)]
	name, _, _ := bytes.Cut(text, []byte(" ["))
	return string(name)
}

// whereIs returns the state and stack frames of the named goroutine, formatted for appending to an
// error message.
func whereIs(name string) string {
	for stack := range bytes.SplitSeq(watchdog.Stacks(), []byte("\n\n")) {
		head, calls, _ := bytes.Cut(stack, []byte("\n"))
		if state, found := strings.CutPrefix(string(head), name+" ["); found {
			state, _, _ = strings.Cut(strings.TrimSuffix(state, "]:"), ",")
			if inner := runningCoroutine(name); state == "coroutine" && inner != "" {
				return whereIs(inner)
			}
			if strings.HasPrefix(state, "run") { // "running" or "runnable"
				state = "it is still running"
			}
			return fmt.Sprintf(": %s\n%s", state, strings.Join(frames(calls), "\n"))
		}
	}
	return ""
}

// A consumer handler runs in a coroutine started by its run. If the handler hangs, the offending
// line of user code appears only in that coroutine's stack.

// runningCoroutine returns the name of the coroutine that the parent goroutine is waiting for, or
// "" if there is none.
func runningCoroutine(parent string) string {
	for stack := range strings.SplitSeq(string(watchdog.Stacks()), "\n\n") {
		name, state, _ := strings.Cut(stack, " [")
		isChild := strings.Contains(stack, "created by iter.Pull") && strings.Contains(stack, " in "+parent+"\n")
		if isChild && !strings.HasPrefix(state, "coroutine") {
			return name
		}
	}
	return ""
}

func waitsForLock(goroutine string) bool {
	stacks := "\n" + string(watchdog.Stacks())
	return strings.Contains(stacks, "\n"+goroutine+" [sync.Mutex.") || strings.Contains(stacks, "\n"+goroutine+" [sync.RWMutex.")
}
