//go:build linux && amd64

package process

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// supervisor is the Runner for traced programs. It locks its goroutine to an OS thread, because
// only the thread that started a program may trace it.
type supervisor struct {
	Command
	watchdog *watchdog
	unpin    func()
	release  func() // undoes keepProcessorIdle
}

// NewTraced returns a Runner that runs native programs in virtual time. Call [CanTrace] first to
// check that the system supports tracing.
func NewTraced(c Command) Runner {
	runtime.LockOSThread()
	ignoreStops()
	return &supervisor{Command: c, watchdog: newWatchdog(c), unpin: pin(), release: keepProcessorIdle()}
}

func (s *supervisor) Start(seed uint64) Process {
	random := rand.NewChaCha8(seedOf(seed))
	return &traced{supervisor: s, random: random, choice: rand.New(random), early: make(map[int]bool), usage: usage{threads: make(map[int64]time.Duration)}}
}

func (s *supervisor) Close() {
	s.watchdog.stop()
	s.unpin()
	s.release()
	runtime.UnlockOSThread()
}

// CanTrace returns nil if [NewTraced] works on this machine, and otherwise an error that explains
// why not. It probes by starting a shell under ptrace and killing the shell before its first
// instruction.
var CanTrace = sync.OnceValue(func() error {
	r := NewTraced(Command{Context: context.Background(), Path: "/bin/sh", StepLimit: time.Minute})
	defer r.Close()
	p := r.Start(0).(*traced)
	defer p.Close()
	err := p.start()
	if err == nil {
		var fd int
		if fd, err = unix.PidfdGetfd(p.threads[0].pidfd, 0, 0); err == nil {
			return unix.Close(fd)
		}
	}
	return fmt.Errorf("this system does not allow tracing (%w)", err)
})

// ignoreStops sets SA_NOCLDSTOP, so that the kernel does not send us SIGCHLD at every ptrace stop.
// Those signals would account for a third of the running time. We still receive SIGCHLD when a
// child exits.
var ignoreStops = sync.OnceFunc(func() {
	const noStops, maskBytes = 1, 8 // SA_NOCLDSTOP
	var action struct{ handler, flags, restorer, mask uint64 }
	if _, _, errno := unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(unix.SIGCHLD), 0, uintptr(unsafe.Pointer(&action)), maskBytes, 0, 0); errno == 0 {
		action.flags |= noStops
		unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(unix.SIGCHLD), uintptr(unsafe.Pointer(&action)), 0, maskBytes, 0, 0)
	}
})

// pinned counts the supervisors that are pinned to each CPU.
var pinned struct {
	sync.Mutex
	count [1024]int
}

// pin binds this thread and its future children to a single CPU. They never run concurrently, and
// waking another CPU would cost more than the work that they do between stops.
func pin() (unpin func()) {
	var allowed, only unix.CPUSet
	var current uint32
	unix.RawSyscall(unix.SYS_GETCPU, uintptr(unsafe.Pointer(&current)), 0, 0)
	if unix.SchedGetaffinity(0, &allowed) != nil || int(current) >= len(pinned.count) {
		return func() {}
	}
	pinned.Lock()
	defer pinned.Unlock()
	best := int(current)
	for cpu, n := range pinned.count[:] {
		if allowed.IsSet(cpu) && n < pinned.count[best] {
			best = cpu
		}
	}
	pinned.count[best]++
	only.Set(best)
	_ = unix.SchedSetaffinity(0, &only) // pinning is only an optimisation
	return func() {
		_ = unix.SchedSetaffinity(0, &allowed)
		pinned.Lock()
		defer pinned.Unlock()
		pinned.count[best]--
	}
}

// spare tracks how far keepProcessorIdle has raised GOMAXPROCS.
var spare struct {
	sync.Mutex
	supervisors, added int
}

// keepProcessorIdle keeps GOMAXPROCS above the number of supervisors until the last supervisor is
// released. A supervisor makes many short blocking system calls. If no P is idle, Go's scheduler
// retakes the supervisor's P during each of those calls and wakes another thread, which then finds
// no work.
func keepProcessorIdle() (release func()) {
	spare.Lock()
	defer spare.Unlock()
	spare.supervisors++
	if processors := runtime.GOMAXPROCS(0); processors <= spare.supervisors {
		runtime.GOMAXPROCS(processors + 1)
		spare.added++
	}
	return func() {
		spare.Lock()
		defer spare.Unlock()
		spare.supervisors--
		if spare.supervisors == 0 && spare.added > 0 {
			runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) - spare.added)
			spare.added = 0
		}
	}
}

// start launches the program and leaves it stopped before its first instruction.
func (p *traced) start() error {
	var pipes [3][2]int
	for i := range pipes {
		if err := unix.Pipe2(pipes[i][:], unix.O_CLOEXEC); err != nil {
			return fmt.Errorf("pipe: %w", err)
		}
		if i == 0 {
			p.stdinReader, p.stdin = pipes[i][0], pipes[i][1]
			unix.SetNonblock(p.stdin, true)
			continue
		}
		defer unix.Close(pipes[i][1])
		unix.SetNonblock(pipes[i][0], true)
		// a full pipe blocks the program until the watchdog drains it
		unix.FcntlInt(uintptr(pipes[i][0]), unix.F_SETPIPE_SZ, 256<<10)
		p.output.files[i-1] = unix.PollFd{Fd: int32(pipes[i][0]), Events: unix.POLLIN}
	}
	// Disable address space randomisation, because addresses can determine hash table order. The
	// child inherits this setting from our thread.
	const query, sameAddresses = 0xffffffff, 0x40000
	original, _, _ := unix.RawSyscall(unix.SYS_PERSONALITY, query, 0, 0)
	unix.RawSyscall(unix.SYS_PERSONALITY, original|sameAddresses, 0, 0)
	pid, err := syscall.ForkExec(p.Path, append([]string{p.Path}, p.Args...), &syscall.ProcAttr{
		Dir: p.Dir, Env: p.Env,
		Files: []uintptr{uintptr(pipes[0][0]), uintptr(pipes[1][1]), uintptr(pipes[2][1])},
		Sys:   &syscall.SysProcAttr{Ptrace: true, Setpgid: true, Pdeathsig: unix.SIGKILL},
	})
	unix.RawSyscall(unix.SYS_PERSONALITY, original, 0, 0)
	if err != nil {
		return fmt.Errorf("cannot start %s: %w", p.Path, err)
	}
	t := &thread{image: p.newImage(pid), tid: pid}
	p.group, p.threads = pid, []*thread{t}
	p.await(t)
	const options = unix.PTRACE_O_EXITKILL | unix.PTRACE_O_TRACESECCOMP | unix.PTRACE_O_TRACEEXEC | unix.PTRACE_O_TRACESYSGOOD |
		unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_TRACEFORK | unix.PTRACE_O_TRACEVFORK
	if err := errors.Join(p.err, unix.PtraceSetOptions(pid, options)); err != nil {
		return err
	}
	if err := p.installFilter(t); err != nil {
		return fmt.Errorf("seccomp: %w", err)
	}
	p.prepareImage(t)
	return p.err
}

// installFilter installs the seccomp filter by injecting prctl calls into the new process. The
// process's children inherit the filter.
func (p *traced) installFilter(t *thread) error {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // load the system call number
	for i, call := range trapped {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jt: uint8(len(trapped) - i)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_TRACE})
	t.getRegisters()
	saved, code := t.regs, t.get(t.regs.Rip, 2)
	if saved.Cs != 0x33 {
		return errors.New("the program is not built for amd64")
	}
	program := (saved.Rsp - 2048) &^ 15 // unused stack space
	t.put(program, [2]uint64{uint64(len(filter)), program + 16})
	t.put(program+16, filter)
	if _, err := unix.PtracePokeText(t.tid, uintptr(saved.Rip), []byte{0x0f, 0x05}); err != nil { // the SYSCALL instruction
		return err
	}
	for _, arguments := range [][3]uint64{{unix.PR_SET_NO_NEW_PRIVS, 1}, {unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, program}} {
		t.regs = saved
		t.regs.Rax = unix.SYS_PRCTL
		t.regs.Rdi = arguments[0]
		t.regs.Rsi = arguments[1]
		t.regs.Rdx = arguments[2]
		t.regs.R10 = 0
		t.regs.R8 = 0
		t.setRegisters()
		ptrace(unix.PTRACE_SINGLESTEP, t.tid, 0)
		p.await(t)
		t.getRegisters()
		if t.regs.Rax != 0 {
			return unix.Errno(-t.regs.Rax)
		}
	}
	t.regs = saved
	t.setRegisters()
	_, err := unix.PtracePokeText(t.tid, uintptr(saved.Rip), code)
	return err
}
