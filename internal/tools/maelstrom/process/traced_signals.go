//go:build linux && amd64

package process

// This file emulates the system calls for child processes, signals and timers.

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func (p *traced) callOnProcesses(t *thread, a, b, c, d uint64) {
	switch t.regs.Orig_rax {
	case unix.SYS_GETPID:
		t.setResult(int64(t.virtualPID))
	case unix.SYS_KILL, unix.SYS_TGKILL, unix.SYS_TKILL:
		p.signal(t, int(int32(a)))
	case unix.SYS_SETSID: // Only emulate the call, so that all processes stay in one group that we can kill.
		t.leader = t.image
		t.setResult(int64(t.virtualPID))
	case unix.SYS_SETPGID:
		member := cmp.Or(p.threadOf(int(int32(a))), t)
		member.leader = cmp.Or(p.threadOf(int(int32(b))), member).image
		t.succeed()
	case unix.SYS_WAIT4, unix.SYS_WAITID:
		if options := t.waitOptions(); *options&unix.WNOHANG == 0 {
			*options |= unix.WNOHANG
			t.reaping = true
			t.setRegisters()
		}
	case unix.SYS_EXIT:
		if t.tid == t.pid && slices.ContainsFunc(p.threads, func(x *thread) bool { return x != t && x.image == t.image }) {
			// Suspend the main thread instead, because the kernel would not report its exit until
			// all other threads had exited.
			t.wait = wait{waiting: true, deadline: Never, held: true}
		}
	case unix.SYS_PAUSE, unix.SYS_RT_SIGSUSPEND:
		p.block(t, Never, nil)
		p.interrupt(t.pid)
	case unix.SYS_RT_SIGTIMEDWAIT:
		p.block(t, p.deadline(t, c, time.Nanosecond, false), func() { t.fail(unix.EAGAIN) })
		p.interrupt(t.pid)
	case unix.SYS_ALARM:
		p.setTimer(t, alarm, time.Duration(uint32(a))*time.Second, 0)
	case unix.SYS_SETITIMER:
		t.put(c, [4]int64{})
		if a != unix.ITIMER_REAL {
			t.succeed() // the other timers are used only by profilers
			return
		}
		p.setTimer(t, alarm, t.getTime(b+16, time.Microsecond), t.getTime(b, time.Microsecond))
	case unix.SYS_TIMER_CREATE:
		// Runtimes use SIGPROF for profiling and SIGVTALRM for preempting threads. Timers that send
		// those signals never need to expire.
		signal := unix.Signal(t.word32(b + 8))
		t.timerIsAlarm = b == 0 || signal == unix.SIGALRM
		if !t.timerIsAlarm && signal != unix.SIGVTALRM && signal != unix.SIGPROF {
			p.err = errors.New("uses timer_create with a signal other than SIGALRM, which is not supported in virtual time; add --real-time")
		}
	case unix.SYS_TIMER_SETTIME:
		t.put(d, [4]int64{})
		if !t.timerIsAlarm {
			t.succeed()
			return
		}
		p.setTimer(t, alarm, p.firstExpiry(t, b, c), t.getTime(c, time.Nanosecond))
	case unix.SYS_TIMERFD_CREATE: // substitute an eventfd, which reads like a timerfd but is writable
		t.regs.Orig_rax, t.regs.Rdi = unix.SYS_EVENTFD2, 0
		t.setRegisters()
	case unix.SYS_TIMERFD_SETTIME:
		t.put(d, [4]int64{})
		p.setTimer(t, int(int32(a)), p.firstExpiry(t, b, c), t.getTime(c, time.Nanosecond))
	}
}

// firstExpiry reads an itimerspec and returns the time until the timer first expires, or zero if
// the timer is disarmed.
func (p *traced) firstExpiry(t *thread, flags, at uint64) time.Duration {
	after := t.getTime(at+16, time.Nanosecond)
	if after > 0 && flags&unix.TIMER_ABSTIME != 0 {
		return max(after-epoch-p.now, 1)
	}
	return after
}

func (t *thread) waitOptions() *uint64 {
	if t.regs.Orig_rax == unix.SYS_WAITID {
		return &t.regs.R10
	}
	return &t.regs.Rdx
}

// afterReaping handles the result of a wait call that we made non-blocking. If no child had exited,
// it suspends the thread and arranges for the call to be restarted later.
func (p *traced) afterReaping(t *thread) {
	t.getRegisters()
	t.reaping = false
	*t.waitOptions() &^= unix.WNOHANG
	const pidInInfo = 16
	if t.regs.Rax == 0 && (t.regs.Orig_rax == unix.SYS_WAIT4 || t.regs.Rdx != 0 && t.word32(t.regs.Rdx+pidInInfo) == 0) {
		t.regs.Rax, t.regs.Rip = t.regs.Orig_rax, t.regs.Rip-2
		t.wait = wait{waiting: true, deadline: Never, child: true}
		p.needMonitor(t)
	}
	t.setRegisters()
}

// signal sends a signal on behalf of a thread, so that we can wake the receiver immediately.
// Signals to processes outside the traced program are left to the real system call.
func (p *traced) signal(t *thread, pid int) {
	r, to, err := t.regs, p.threadOf(pid), error(nil)
	switch {
	case r.Orig_rax == unix.SYS_TKILL && slices.ContainsFunc(p.threads, func(x *thread) bool { return x.tid == pid && x.image == t.image }):
		err = unix.Tgkill(t.pid, pid, unix.Signal(r.Rsi))
		defer p.interrupt(t.pid)
	case r.Orig_rax == unix.SYS_TGKILL && to != nil:
		err = unix.Tgkill(to.pid, int(int32(r.Rsi)), unix.Signal(r.Rdx))
		defer p.interrupt(to.pid)
	case r.Orig_rax == unix.SYS_KILL:
		receivers := slices.DeleteFunc(slices.Clone(p.threads), func(x *thread) bool {
			inGroup := pid == 0 && x.leader == t.leader || x.leader != nil && (x.leader.pid == -pid || x.leader.virtualPID == -pid)
			return x.tid != x.pid || x != to && !inGroup
		})
		if len(receivers) == 0 {
			return
		}
		for _, x := range receivers {
			if err = unix.Kill(x.pid, unix.Signal(r.Rsi)); err == nil && unix.Signal(r.Rsi) == unix.SIGKILL {
				p.await(x)
			}
		}
		defer p.interrupt(0)
	default:
		return
	}
	errno, _ := err.(unix.Errno)
	t.fail(errno)
}

// interrupt wakes the blocked threads that have a pending signal. It considers only the process
// pid, or all processes if pid is zero.
func (p *traced) interrupt(pid int) {
	taken := make(map[int]uint64) // a process-directed signal wakes only one thread
	for _, t := range p.threads {
		if !t.waiting || t.held || pid != 0 && t.pid != pid {
			continue
		}
		masks := signalMasks(t.tid)
		const harmless = 1<<(unix.SIGCHLD-1) | 1<<(unix.SIGURG-1) | 1<<(unix.SIGWINCH-1) | 1<<(unix.SIGCONT-1)
		effective := ^masks["SigIgn"] &^ (harmless &^ masks["SigCgt"])
		call, wanted := t.regs.Orig_rax, effective&^masks["SigBlk"]
		switch call {
		case unix.SYS_RT_SIGSUSPEND:
			wanted = effective &^ t.word(t.regs.Rdi)
		case unix.SYS_RT_SIGTIMEDWAIT:
			wanted |= t.word(t.regs.Rdi)
		}
		if (masks["SigPnd"]|masks["ShdPnd"]&^taken[t.pid])&wanted == 0 {
			continue
		}
		taken[t.pid] |= masks["ShdPnd"] & wanted
		left, timed := max(t.deadline-p.now, 0), t.expire != nil
		// A call that has no timeout is now executed for real, and the kernel interrupts it. For
		// calls with a timeout, we emulate the EINTR result.
		t.wake()
		if timed && call != unix.SYS_RT_SIGTIMEDWAIT {
			if call == unix.SYS_NANOSLEEP {
				t.putTime(t.regs.Rsi, left, time.Nanosecond)
			} else if call == unix.SYS_CLOCK_NANOSLEEP && t.regs.Rsi&unix.TIMER_ABSTIME == 0 {
				t.putTime(t.regs.R10, left, time.Nanosecond)
			}
			t.fail(unix.EINTR)
		}
	}
}

// signalMasks returns a thread's signal masks, keyed by their field names in proc_pid_status(5).
func signalMasks(tid int) map[string]uint64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", tid))
	masks := make(map[string]uint64)
	for line := range strings.Lines(string(status)) {
		if name, value, _ := strings.Cut(line, ":"); strings.HasPrefix(name, "Sig") || name == "ShdPnd" {
			masks[name], _ = strconv.ParseUint(strings.TrimSpace(value), 16, 64)
		}
	}
	return masks
}

// timer emulates a timerfd or a process's alarm timer.
type timer struct {
	owner     *image
	fd, ours  int // the descriptor in the traced process, and our duplicate
	at, every time.Duration
}

// alarm is the fd value that marks a timer as sending SIGALRM.
const alarm = -1

// setTimer arms a timer, replacing any previous setting. If after is zero, the timer is disarmed.
func (p *traced) setTimer(t *thread, fd int, after, every time.Duration) {
	p.timers = slices.DeleteFunc(p.timers, func(old *timer) bool {
		replaced := old.owner == t.image && old.fd == fd
		if replaced {
			old.close()
		}
		return replaced
	})
	set := &timer{owner: t.image, fd: fd, ours: alarm, at: p.now + after, every: every}
	if fd != alarm {
		var err error
		if set.ours, err = unix.PidfdGetfd(t.pidfd, fd, 0); err != nil {
			t.fail(unix.EBADF)
			return
		}
		if ready([]unix.PollFd{{Fd: int32(set.ours), Events: unix.POLLIN}}) {
			unix.Read(set.ours, make([]byte, 8)) // discard earlier expirations
		}
	}
	t.succeed()
	if after == 0 {
		set.at = Never
	}
	p.timers = append(p.timers, set)
}

func (p *traced) fireTimers() {
	for _, t := range p.timers {
		if t.at > p.now {
			continue
		}
		expiries := time.Duration(1)
		if t.every > 0 {
			expiries += (p.now - t.at) / t.every
		}
		alive := p.threadOf(t.owner.pid) != nil
		t.at += expiries * t.every
		if t.every == 0 || !alive {
			t.at = Never
		}
		if t.fd != alarm {
			unix.Write(t.ours, le.AppendUint64(nil, uint64(expiries)))
		} else if alive {
			unix.Kill(t.owner.pid, unix.SIGALRM)
			p.interrupt(t.owner.pid)
		}
	}
}

func (t *timer) close() {
	if t.ours != alarm {
		unix.Close(t.ours)
	}
}
