package programs

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Programs can stop virtual time: by a loop that waits without sleeping, or by a call that waits for
// the real world.
const (
	stuckAfter  = 10 * time.Second // of processor time, without doing anything that others notice
	stuckAgain  = time.Second      // the same, after a run of the test was stuck: to shrink it
	asleepAfter = 20 * time.Second // without using the processor
)

// watch ends the process if it is stuck while the test waits for it.
func (p *process) watch(done <-chan struct{}, stuck *atomic.Bool) {
	const interval = 2 * time.Second
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var received uint64
	var since, last, asleep time.Duration
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		used := processorTime(p.command.Process.Pid)
		if now := p.received.Load(); now != received || !p.waiting.Load() {
			received, since, asleep = now, used, 0
		}
		if asleep += interval; used != last {
			asleep = 0
		}
		last = used
		limit := stuckAfter
		if stuck.Load() {
			limit = stuckAgain
		}
		if used-since > limit || asleep >= asleepAfter {
			stuck.Store(true)
			_ = p.command.Process.Signal(syscall.SIGQUIT) // prints what the goroutines do
			return
		}
	}
}

// processorTime returns how long a process has run.
func processorTime(pid int) time.Duration {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * time.Second / 100
}

// explainStuck returns what to show of the output of a process that watch has ended, if it has.
func explainStuck(printed string) (text string, stuck bool) {
	_, trace, found := strings.Cut(printed, "SIGQUIT: quit\n")
	if !found {
		return "", false
	}
	text = "virtual time stands still. A program waits in a loop without sleeping, or for something outside the simulator. Use a channel, a sync.Cond or time.Sleep to wait."
	for _, goroutine := range strings.Split(trace, "\n\n") {
		if runningGoroutine.MatchString(goroutine) {
			return text + " This was running:\n" + firstLines(goroutine, 20), true
		}
	}
	return text, true
}

// runningGoroutine matches a goroutine of a program that isn't waiting.
var runningGoroutine = regexp.MustCompile(`^goroutine \d+ .*\[(running|runnable|syscall|IO wait).*synctest bubble`)
