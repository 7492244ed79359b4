//go:build linux && amd64

package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// output collects a program's standard output and standard error. The watchdog also drains the
// pipes, because the supervisor cannot do so while a traced thread is blocked in a write.
type output struct {
	files [2]unix.PollFd // stdout and stderr
	mu    sync.Mutex
	data  [2][]byte
}

// drain reads the available data from the pipes, and returns the total number of bytes buffered.
func (o *output) drain() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, f := range o.files {
		for f.Fd > 0 && len(o.data[i]) <= maxOutput {
			n, _ := unix.IoctlGetInt(int(f.Fd), unix.TIOCINQ)
			if n == 0 {
				break
			}
			b := slices.Grow(o.data[i], n)
			read, _ := unix.Read(int(f.Fd), b[len(b):len(b)+n])
			o.data[i] = b[:len(b)+max(read, 0)]
			if read < 4096 { // a short read means that no writer was blocked
				break
			}
		}
	}
	return len(o.data[0]) + len(o.data[1])
}

func (o *output) take() (stdout, stderr []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	stdout = o.data[0]
	stderr = o.data[1]
	o.data = [2][]byte{}
	return stdout, stderr
}

// usage tracks a program's CPU time. It is guarded by the watchdog's mutex.
type usage struct {
	threads map[int64]time.Duration // CPU time of each thread at the last check
	// excess is the CPU time that counts towards the infinite loop limit: the time used beyond the
	// elapsed virtual time and an allowance for each message printed. It accumulates across steps
	// because an infinite loop can span many steps, for example if the runtime blocks briefly for
	// each garbage collection.
	excess time.Duration
}

// messagesPerLimit keeps the watchdog from mistaking a busy program for one that is stuck in a
// loop. Each step in which the program prints a message earns it StepLimit/messagesPerLimit of
// extra CPU time.
const messagesPerLimit = 100

// watchdog kills a program that runs for too long without blocking. It measures CPU time rather
// than wall-clock time, so a heavily loaded machine does not cause false alarms.
type watchdog struct {
	Command
	thread atomic.Int64 // ID of the thread that is currently running
	done   chan struct{}

	mu      sync.Mutex
	program *traced // the program that is executing a step, or nil
	checks  int     // number of checks during the current step
	asleep  int     // consecutive checks that found the thread blocked in the kernel
	err     error
}

const checkInterval = 10 * time.Millisecond

func newWatchdog(c Command) *watchdog {
	w := &watchdog{Command: c, done: make(chan struct{})}
	go func() {
		for ticks := time.Tick(checkInterval); ; {
			select {
			case <-ticks:
				w.check()
			case <-w.done:
				return
			}
		}
	}()
	return w
}

func (w *watchdog) stop() { close(w.done) }

func (w *watchdog) begin(p *traced) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.program = p
	w.checks = 0
	w.asleep = 0
	w.err = nil
}

// credit subtracts d from the CPU time that counts towards declaring a program stuck in a loop. The
// result is never negative.
func (w *watchdog) credit(p *traced, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.usage.excess = max(p.usage.excess-d, 0)
}

// end marks the end of a step. If the watchdog killed the program during the step, end returns the
// reason.
func (w *watchdog) end() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.program = nil
	return w.err
}

func (w *watchdog) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks++
	if w.program == nil || w.program.group == 0 || w.err != nil {
		return
	}
	tid := w.thread.Load()
	state, cpu := threadState(tid)
	used := &w.program.usage
	if last, seen := used.threads[tid]; seen && cpu > last {
		// Cap the CPU time that we count towards the infinite loop limit. Some of the time since
		// the last check may have been used in earlier steps, which have already been credited for
		// making progress.
		used.excess += min(cpu-last, 5*checkInterval)
		w.asleep = 0
	}
	used.threads[tid] = cpu
	w.asleep++
	if state != "S" {
		w.asleep = 0
	}
	switch {
	case w.Context.Err() != nil:
		w.err = w.Context.Err()
	case (state == "S" || w.checks%100 == 0) && w.program.output.drain() > maxOutput:
		w.err = errFlood
	// Also apply a wall-clock limit, because short-lived processes escape the CPU accounting.
	case used.excess > w.StepLimit || time.Duration(w.checks)*checkInterval > w.StepLimit+5*time.Minute:
		w.err = loops(w.StepLimit)
	case time.Duration(w.asleep)*checkInterval > w.StepLimit:
		w.err = errors.New("is blocked on something outside the simulator, such as a file lock or a full pipe; add --real-time")
	default:
		return
	}
	unix.Kill(-w.program.group, unix.SIGKILL)
}

// threadState returns a thread's state and CPU time, as described in proc_pid_stat(5).
func threadState(tid int64) (state string, cpu time.Duration) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/stat", tid))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) < 13 {
		return "", 0
	}
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return fields[0], time.Duration(user+system) * 10 * time.Millisecond
}
