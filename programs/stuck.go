package programs

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Thresholds for detecting that a program has stopped virtual time, either by spinning in a loop
// that neither sleeps nor synchronises, or by blocking on something outside the simulator.
const (
	stuckAfter  = 10 * time.Second // CPU time without any externally visible action
	stuckAgain  = time.Second      // replaces stuckAfter once a run has got stuck, to speed up shrinking
	asleepAfter = 20 * time.Second // real time without any CPU usage
)

// watch is a watchdog that terminates the process if it gets stuck while the test is waiting for
// it.
func (p *process) watch(done <-chan struct{}, stuck *atomic.Bool) {
	const interval = time.Second
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var received uint64
	var busy, asleep time.Duration
	var before map[int]time.Duration
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		if now := p.received.Load(); now != received || !p.waiting.Load() {
			received = now
			busy = 0
			asleep = 0
			before = nil
			continue
		}
		culprit, maxUsed := p.command.Process.Pid, time.Duration(0)
		used, runnable := processorTimes(culprit)
		for pid, total := range used {
			if last, known := before[pid]; known && total-last > maxUsed {
				culprit, maxUsed = pid, total-last
			}
		}
		before = used
		busy += maxUsed
		if maxUsed > 0 || runnable {
			asleep = 0
		} else {
			asleep += interval
		}
		limit := stuckAfter
		if stuck.Load() {
			limit = stuckAgain
		}
		if busy > limit || asleep >= asleepAfter {
			stuck.Store(true)
			if process, err := os.FindProcess(culprit); err == nil {
				_ = process.Signal(syscall.SIGQUIT) // makes the runtime print all goroutine stacks
				_ = process.Release()
			}
			return
		}
	}
}

// processorTimes returns the CPU time used by a process and by each of its children. It also
// reports whether any of their threads is running, or is waiting for a CPU or for disk I/O, as can
// happen on a heavily loaded machine.
func processorTimes(pid int) (used map[int]time.Duration, runnable bool) {
	const state, parent, user, system = 0, 1, 11, 12 // indexes into the result of status
	used = make(map[int]time.Duration)
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range all {
		fields := status(dir)
		number, _ := strconv.Atoi(filepath.Base(dir))
		if len(fields) <= system || number != pid && fields[parent] != strconv.Itoa(pid) {
			continue
		}
		for _, field := range fields[user : system+1] {
			ticks, _ := strconv.Atoi(field)
			used[number] += time.Duration(ticks) * time.Second / 100
		}
		threads, _ := filepath.Glob(dir + "/task/*")
		for _, thread := range threads {
			fields := status(thread)
			runnable = runnable || len(fields) > 0 && (fields[state] == "R" || fields[state] == "D")
		}
	}
	return used, runnable
}

// status returns the fields that follow the command name in the stat file of a process or thread.
// See proc_pid_stat(5).
func status(dir string) []string {
	text, _ := os.ReadFile(dir + "/stat")
	return strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
}

// explainStuck reports whether the output comes from a process that watch terminated. If so, it
// also returns an explanation for the user.
func explainStuck(printed string) (text string, stuck bool) {
	_, trace, found := strings.Cut(printed, "SIGQUIT: quit\n")
	if !found {
		return "", false
	}
	text = "virtual time has stopped advancing. A program is spinning in a loop without sleeping or synchronising, or is blocked on something outside the simulator. Use a channel, a sync.Cond or time.Sleep to wait."
	for goroutine := range strings.SplitSeq(trace, "\n\n") {
		if runningGoroutine.MatchString(goroutine) {
			return text + " This goroutine was running:\n" + firstLines(withoutKernel(goroutine), 20), true
		}
	}
	return text, true
}

// runningGoroutine matches the stack trace of a program goroutine that is running, runnable or
// blocked in real I/O.
var runningGoroutine = regexp.MustCompile(`^goroutine \d+ .*\[(running|runnable|syscall|IO wait).*synctest bubble`)

// kernelFrame matches a runtime or simulator frame in a stack trace, including the line with its
// source location.
var kernelFrame = regexp.MustCompile(`(?m)^(runtime|syscall|internal/[\w/]+|quorumlab/programs)\..*\n\t.*\n?`)

// withoutKernel removes runtime and simulator frames from a goroutine's stack trace. In a loop that
// prints or sends, these frames would crowd out the program's frames.
func withoutKernel(goroutine string) string { return kernelFrame.ReplaceAllString(goroutine, "") }
