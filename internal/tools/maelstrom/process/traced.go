//go:build linux && amd64

package process

// A traced program is a child under ptrace. Only one of its threads runs at a time, until that thread
// has to wait. A seccomp filter stops it at the system calls in traced_calls.go, and at no others. The
// same holds for the processes that it starts.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// traced is a program with all its child processes. They form one process group.
type traced struct {
	*supervisor
	group   int // also the ID of the first process; zero until it is started
	threads []*thread
	early   map[int]bool // new threads that stopped before their parent reported them
	timers  []*timer
	random  *rand.ChaCha8
	choice  *rand.Rand
	now     time.Duration
	waits   uint64 // counts the waits for futexes, which are woken in order
	ending  Ended  // of the first process
	err     error
	stepped time.Duration // the time of the last step
	usage   usage

	stdin, stdinReader int // both ends of a pipe
	nonblocking        bool
	unread             []byte // input for which the pipe has no room
	output             output
}

// image is a process.
type image struct {
	pid, pidfd   int
	virtualPID   int    // the same in every run
	clock        uint64 // the address at which it keeps the time
	stored       time.Duration
	timerIsAlarm bool   // the last timer that it has created sends SIGALRM
	leader       *image // of the group that it believes to be in; nil is that of the first process
	hasBlocked   bool   // see needMonitor
	isGo         bool
	parent       *thread // that waits in vfork, or nil
}

// thread is stopped, except in [traced.run].
type thread struct {
	*image
	tid     int
	regs    unix.PtraceRegs // at its last system call
	exited  bool
	scratch [8]byte // for a word of its memory
	// reaping means that its wait for a child was made non-blocking, and needs a look at the result.
	reaping bool
	spins   int // see spinDelay
	yields  int // since it has slept, or the program has printed a message
	wait
}

// wait is what a thread waits for. The zero value means that it can run.
type wait struct {
	waiting       bool
	deadline      time.Duration
	expire        func()        // prepares the result for when the deadline has passed
	files         []unix.PollFd // our copies; the real call follows when one is ready
	futex         uint64        // an address
	queuePosition uint64        // in the queue of the futex
	child         bool          // the end of a process
	held          bool          // no signal ends the wait
}

func (p *traced) Step(now time.Duration, input []byte) Step {
	p.watchdog.credit(p, now-p.stepped)
	p.stepped = now
	p.now, p.unread = max(p.now, now), append(p.unread, input...)
	if p.group == 0 {
		p.err = p.start()
	}
	p.watchdog.begin(p)
	for p.err == nil {
		p.feed()
		p.fireTimers()
		if t := p.pick(); t != nil {
			p.run(t)
		} else if next := p.next(); next <= now+horizon {
			p.now = next
		} else {
			break
		}
	}
	if err := p.watchdog.end(); err != nil {
		p.err = err
	}
	if p.err != nil {
		p.output.drain()
	}
	stdout, stderr := p.output.take()
	if len(stdout) > 0 {
		p.watchdog.credit(p, p.StepLimit/messagesPerLimit)
		for _, t := range p.threads {
			t.yields = 0
		}
	}
	return Step{Stdout: stdout, Stderr: stderr, Next: p.next(), Err: p.err}
}

// feed writes as much input as the pipe takes.
func (p *traced) feed() {
	if len(p.unread) > 0 {
		n, _ := unix.Write(p.stdin, p.unread)
		p.unread = p.unread[max(n, 0):]
	}
}

// next returns the first deadline.
func (p *traced) next() time.Duration {
	next := Never
	for _, t := range p.threads {
		next = min(next, t.deadline)
	}
	for _, t := range p.timers {
		next = min(next, t.at)
	}
	return next
}

// pick wakes one of the threads that can run, or returns nil. The seed decides which.
func (p *traced) pick() *thread {
	can := make([]*thread, 0, 16)
	for _, t := range p.threads {
		if !t.waiting || t.deadline <= p.now {
			can = append(can, t)
		}
	}
	polled := len(can) == 0
	if polled {
		can = p.withReadyFiles(can)
	}
	if len(can) == 0 {
		return nil
	}
	t := can[p.choice.IntN(len(can))]
	if t.waiting && !polled && !ready(t.files) {
		t.expire()
	}
	t.wake()
	return t
}

// withReadyFiles appends the threads for which a file is ready. It also collects the output, which
// may be what a thread waits for.
func (p *traced) withReadyFiles(can []*thread) []*thread {
	files := append(make([]unix.PollFd, 0, 16), p.output.files[:]...)
	for _, t := range p.threads {
		files = append(files, t.files...)
	}
	if !ready(files) {
		return can
	}
	if (files[0].Revents|files[1].Revents)&unix.POLLIN != 0 {
		p.output.drain()
		if slices.ContainsFunc(files, func(f unix.PollFd) bool { return f.Events&unix.POLLOUT != 0 }) {
			ready(files)
		}
	}
	files = files[len(p.output.files):]
	for _, t := range p.threads {
		if slices.ContainsFunc(files[:len(t.files)], func(f unix.PollFd) bool { return f.Revents != 0 }) {
			can = append(can, t)
		}
		files = files[len(t.files):]
	}
	return can
}

// run runs a thread until it waits or ends.
func (p *traced) run(t *thread) {
	p.watchdog.thread.Store(int64(t.tid))
	for signal := unix.Signal(0); !t.waiting && !t.exited && p.err == nil; {
		request := unix.PTRACE_CONT
		if t.reaping {
			request = unix.PTRACE_SYSCALL
		}
		p.storeClock(t)
		ptrace(request, t.tid, uintptr(signal))
		status := p.await(t)
		signal = 0
		switch cause := status.TrapCause(); {
		case t.exited:
		case cause == unix.PTRACE_EVENT_SECCOMP:
			p.call(t)
		case cause == unix.PTRACE_EVENT_EXEC:
			p.prepareImage(t)
		case cause == unix.PTRACE_EVENT_CLONE || cause == unix.PTRACE_EVENT_FORK || cause == unix.PTRACE_EVENT_VFORK:
			p.adopt(t, cause)
		case status.StopSignal() == unix.SIGTRAP|0x80:
			p.afterReaping(t)
		default:
			signal = status.StopSignal()
		}
	}
}

// await waits until a thread stops, or has ended. It listens to the whole group, because the kernel
// reports some events only when the tracer has noted the end of other threads.
func (p *traced) await(t *thread) (status unix.WaitStatus) {
	for whole := false; !t.exited || whole && p.threadOf(t.pid) != nil; {
		tid, err := p.nextEvent(t, &status)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			t.exited, p.err = true, fmt.Errorf("tracing: %w", err)
			return status
		case !status.Stopped():
			// Unless a thread ends only itself, all threads of its process follow.
			whole = whole || tid == t.tid && (status.Signaled() || t.regs.Orig_rax != unix.SYS_EXIT)
			p.remove(tid, status)
		case tid == t.tid:
			return status
		case status.TrapCause() == unix.PTRACE_EVENT_EXEC: // the thread has replaced the first one, and has its ID
			p.drop(tid)
			t.tid = tid
			return status
		default:
			p.early[tid] = true
		}
	}
	p.afterEnd(t)
	return status
}

// nextEvent waits for the next stop or end in the group, and returns the ID of its thread. To wait for a group,
// the kernel goes through the threads of all nodes. So we first ask for the thread that has run, which has often
// stopped again by now.
func (p *traced) nextEvent(t *thread, status *unix.WaitStatus) (tid int, err error) {
	const ours = unix.WALL | unix.WNOTHREAD // other threads trace the nodes of other runs
	if !t.exited {
		tid, _ = unix.Wait4(t.tid, status, ours|unix.WNOHANG, nil)
	}
	if tid > 0 {
		return tid, nil
	}
	return unix.Wait4(-p.group, status, ours, nil)
}

// threadOf returns the oldest thread of a process, or nil.
func (p *traced) threadOf(pid int) *thread {
	if i := slices.IndexFunc(p.threads, func(t *thread) bool { return t.pid == pid || t.virtualPID == pid }); i >= 0 {
		return p.threads[i]
	}
	return nil
}

// adopt adds the thread or process that a thread has just made.
func (p *traced) adopt(parent *thread, cause int) {
	id, _ := unix.PtraceGetEventMsg(parent.tid)
	child := &thread{image: parent.image, tid: int(id)}
	p.loadClock(parent)
	if unix.Tgkill(parent.pid, child.tid, 0) != nil {
		child.image = p.newImage(child.tid)
		child.clock, child.leader = parent.clock, parent.leader
	}
	if cause == unix.PTRACE_EVENT_VFORK {
		child.parent, parent.wait = parent, wait{waiting: true, deadline: Never, held: true}
	}
	p.threads = append(p.threads, child)
	if !p.early[child.tid] {
		p.await(child)
	}
	delete(p.early, child.tid)
}

func (p *traced) newImage(pid int) *image {
	const unused = 1 << 22 // no real process has an ID from here on
	i := &image{pid: pid, virtualPID: unused + p.choice.IntN(unused), stored: -1}
	var err error
	if i.pidfd, err = unix.PidfdOpen(pid, 0); err != nil {
		p.err = fmt.Errorf("tracing: pidfd_open: %w", err)
	}
	return i
}

// release lets the parent of a process continue after vfork.
func (i *image) release() {
	if i.parent != nil {
		i.parent.wake()
		i.parent = nil
	}
}

// drop forgets a thread, and returns it. It returns nil if the thread is unknown.
func (p *traced) drop(tid int) *thread {
	i := slices.IndexFunc(p.threads, func(t *thread) bool { return t.tid == tid })
	if i < 0 {
		return nil
	}
	t := p.threads[i]
	p.threads, t.exited = slices.Delete(p.threads, i, i+1), true
	t.wake()
	return t
}

// remove notes that a thread has ended. The first thread of a process is reported last.
func (p *traced) remove(tid int, status unix.WaitStatus) {
	t := p.drop(tid)
	if t == nil || tid != t.pid {
		return
	}
	unix.Close(t.pidfd)
	t.release()
	if tid == p.group {
		p.ending = exited(status.ExitStatus())
		if status.Signaled() {
			p.ending = Ended(fmt.Sprintf("was ended by the signal %s (%v)", unix.SignalName(status.Signal()), status.Signal()))
		}
	}
	for _, other := range p.threads {
		if other.child {
			other.wake()
		}
	}
	if len(p.threads) == 0 && p.err == nil {
		p.err = p.ending
	}
}

// afterEnd wakes the threads that the end of another one concerns.
func (p *traced) afterEnd(ended *thread) {
	if ended.tid == ended.pid || p.threadOf(ended.pid) == nil {
		p.interrupt(0) // by SIGCHLD
	}
	for _, t := range p.threads { // the kernel has cleared the futex for which a join waits
		if t.image == ended.image && t.futex != 0 && t.word32(t.futex) != uint32(t.regs.Rdx) {
			t.wake()
			t.setResult(0)
		}
	}
}

func (p *traced) Close() {
	if len(p.threads) > 0 {
		unix.Kill(-p.group, unix.SIGKILL)
		for {
			var status unix.WaitStatus
			if tid, err := unix.Wait4(-p.group, &status, unix.WALL, nil); err == nil && !status.Stopped() {
				p.remove(tid, status)
			} else if err != nil && !errors.Is(err, unix.EINTR) {
				break
			}
		}
	}
	for _, fd := range []int{p.stdin, p.stdinReader, int(p.output.files[0].Fd), int(p.output.files[1].Fd)} {
		if fd > 0 {
			unix.Close(fd)
		}
	}
	for _, t := range p.timers {
		t.close()
	}
}

func (t *thread) wake() {
	for _, f := range t.files {
		unix.Close(int(f.Fd))
	}
	t.wait = wait{}
}

// setResult skips the system call at which the thread has stopped.
func (t *thread) setResult(result int64) {
	t.regs.Orig_rax, t.regs.Rax = ^uint64(0), uint64(result)
	t.setRegisters()
}

func (t *thread) fail(errno unix.Errno) { t.setResult(-int64(errno)) }

// These calls never block, so they bypass Go's scheduler. They fail only if the thread was killed,
// which the next wait reports.

func ptrace(request, tid int, data uintptr) {
	unix.RawSyscall6(unix.SYS_PTRACE, uintptr(request), uintptr(tid), 0, data, 0, 0)
}

func (t *thread) getRegisters() {
	unix.RawSyscall6(unix.SYS_PTRACE, unix.PTRACE_GETREGS, uintptr(t.tid), 0, uintptr(unsafe.Pointer(&t.regs)), 0, 0)
}

func (t *thread) setRegisters() {
	unix.RawSyscall6(unix.SYS_PTRACE, unix.PTRACE_SETREGS, uintptr(t.tid), 0, uintptr(unsafe.Pointer(&t.regs)), 0, 0)
}

func ready(files []unix.PollFd) bool {
	for len(files) > 0 {
		if n, err := unix.Poll(files, 0); !errors.Is(err, unix.EINTR) {
			return n > 0
		}
	}
	return false
}
