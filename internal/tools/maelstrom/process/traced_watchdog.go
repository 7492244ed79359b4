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

// output collects what a program prints. The watchdog drains it too, because the supervisor can't
// while a thread blocks in a write.
type output struct {
	files [2]unix.PollFd // stdout and stderr
	mu    sync.Mutex
	data  [2][]byte
}

// drain reads what the pipes hold, and returns the number of bytes that wait to be taken.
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
			if read < 4096 { // no writer was blocked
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

// usage is the CPU time of a program. The watchdog's lock guards it.
type usage struct {
	threads map[int64]time.Duration // at the last look
	// excess is what the program has used beyond the virtual time that has passed, and beyond the credit
	// for its messages. It outlasts steps, because an endless loop may end many of them: its runtime waits
	// a moment for each garbage collection.
	excess time.Duration
}

// messagesPerLimit is how many steps with output may together use the limit, without any excess.
const messagesPerLimit = 100

// watchdog kills a program that doesn't stop computing. It counts CPU time, so a busy machine doesn't matter.
type watchdog struct {
	Command
	thread atomic.Int64 // that runs
	done   chan struct{}

	mu      sync.Mutex
	program *traced // in a step, or nil
	checks  int     // at this step
	asleep  int     // looks in a row that found the thread blocked in the kernel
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

// credit lowers the excess of a program.
func (w *watchdog) credit(p *traced, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.usage.excess = max(p.usage.excess-d, 0)
}

// end returns the reason why the program was killed in this step, or nil.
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
		// What it used in earlier steps, between two looks, may have been covered by their credit.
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
	case used.excess > w.StepLimit || time.Duration(w.checks)*checkInterval > w.StepLimit+5*time.Minute: // short processes escape the count
		w.err = loops(w.StepLimit)
	case time.Duration(w.asleep)*checkInterval > w.StepLimit:
		w.err = errors.New("waits for something outside the simulator, such as a lock on a file or a full pipe; add --real-time")
	default:
		return
	}
	unix.Kill(-w.program.group, unix.SIGKILL)
}

// threadState returns the state and the CPU time of a thread, see proc_pid_stat(5).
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
