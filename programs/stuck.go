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

// Programs can stop virtual time: by a loop that neither sleeps nor synchronises, or by a call that waits
// for the real world.
const (
	stuckAfter  = 10 * time.Second // of processor time, without doing anything that others notice
	stuckAgain  = time.Second      // the same, after a run of the test was stuck: to shrink it
	asleepAfter = 20 * time.Second // without using the processor
)

// watch ends the process if it is stuck while the test waits for it.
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
				_ = process.Signal(syscall.SIGQUIT) // prints what the goroutines do
				_ = process.Release()
			}
			return
		}
	}
}

// processorTimes returns how long a process and each of its children have run. It also reports whether
// a thread of theirs runs, or waits for a processor or a disk, as it may on a busy machine.
func processorTimes(pid int) (used map[int]time.Duration, runnable bool) {
	const state, parent, user, system = 0, 1, 11, 12 // fields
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

// status returns the fields of a process or thread that follow its name, see proc_pid_stat(5).
func status(dir string) []string {
	text, _ := os.ReadFile(dir + "/stat")
	return strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
}

// explainStuck returns what to show of the output of a process that watch has ended, if it has.
func explainStuck(printed string) (text string, stuck bool) {
	_, trace, found := strings.Cut(printed, "SIGQUIT: quit\n")
	if !found {
		return "", false
	}
	text = "virtual time stands still. A program waits in a loop without sleeping or synchronising, or for something outside the simulator. Use a channel, a sync.Cond or time.Sleep to wait."
	for _, goroutine := range strings.Split(trace, "\n\n") {
		if runningGoroutine.MatchString(goroutine) {
			return text + " This was running:\n" + firstLines(withoutKernel(goroutine), 20), true
		}
	}
	return text, true
}

// runningGoroutine matches a goroutine of a program that isn't waiting.
var runningGoroutine = regexp.MustCompile(`^goroutine \d+ .*\[(running|runnable|syscall|IO wait).*synctest bubble`)

// kernelFrame matches a call in the runtime or in the simulator, with the line that names its source.
var kernelFrame = regexp.MustCompile(`(?m)^(runtime|syscall|internal/[\w/]+|quorumlab/programs)\..*\n\t.*\n?`)

// withoutKernel removes those calls from a goroutine's stack. In a loop that prints or sends, they would
// leave no room for the lines of the program.
func withoutKernel(goroutine string) string { return kernelFrame.ReplaceAllString(goroutine, "") }
