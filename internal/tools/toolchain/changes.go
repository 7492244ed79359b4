package toolchain

import (
	"fmt"
)

// changes lists every patch that the overlay applies to the standard library. Multiple patches may
// apply to the same file.
var changes = slicesOf(portable, network, defaults, files, system, signals, testSystemCalls(), children)

// portable lists the patches that work on every operating system. They are sufficient for programs
// that keep all their state in memory.
var portable = slicesOf(random, mapOrder, scheduling, settings, clocks, commands, switches(), tests)

// portableFiles contains glob patterns for the added files that the portable patches depend on.
var portableFiles = []string{"runtime*", "time.*", "sync*", "context.*", "crypto_*", "internal_coverage_*", "*.order.go.txt", "*.tests.go.txt"}

func slicesOf(groups ...[]change) (all []change) {
	for _, g := range groups {
		all = append(all, g...)
	}
	return all
}

// insert returns a standard library patch that inserts text immediately after the string anchor in
// a source file.
func insert(name, file, anchor, text string) change {
	return change{name: name, file: file, old: anchor, new: text, after: true}
}

// replaceText returns a change that replaces old with new.
func replaceText(name, file, old, new string) change {
	return change{name: name, file: file, old: old, new: new}
}

// random patches the runtime so that goroutines in a synctest bubble take all their random numbers
// from a single seeded stream. Random numbers generated during package initialisation, in goroutine
// 1, are the same in every run.
var random = []change{
	insert("random numbers from the seed", "runtime/rand.go", "func rand() uint64 {\n",
		"\tif gp := getg(); gp.goid == 1 || labOn && gp.bubble != nil {\n\t\treturn labNext() ^ labNoise()\n\t}\n"),
	replaceText("constant hash seeds", "runtime/rand.go", "\tglobalRand.state.Init(*seed)\n",
		"\tclear(seed[:])\n\tseed[0] = 1\n\tglobalRand.state.Init(*seed)\n"),
	replaceText("seeded select order", "runtime/select.go", "cheaprandn(uint32(norder + 1))", "labRandn(uint32(norder + 1))"),
	replaceText("seeded order of simultaneous timers", "runtime/time.go", "t.rand = cheaprand()", "t.rand = labRandn(1<<32 - 1)"),
	insert("constant random bytes during initialisation", "crypto/internal/sysrand/rand.go", "func Read(b []byte) {\n",
		"\tif labRead(b) {\n\t\treturn\n\t}\n"),
}

// scheduling makes the Go scheduler independent of real time. It also lets the simulator pause or
// terminate all the goroutines of a machine.
var scheduling = []change{
	// sync.Mutex switches to starvation mode once a goroutine has waited for a millisecond, which
	// changes the order in which waiters acquire the lock.
	insert("virtual monotonic clock", "runtime/time_nofake.go", "func nanotime() int64 {\n",
		"\tif gp := getg(); gp.machine != 0 && gp.bubble != nil {\n\t\treturn gp.bubble.now\n\t}\n"),
	insert("goroutine priorities", "runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tpriority uint64\n"),
	insert("goroutine priorities", "runtime/proc.go", "\t\tnewg.bubble = callergp.bubble\n", "\t\tlabInherit(newg, callergp)\n\t\tnewg.priority = labPriority(newg)\n"),
	insert("goroutine priorities", "runtime/proc.go", "func runqget(pp *p) (gp *g, inheritTime bool) {\n",
		"\tif labTest.on {\n\t\tlabChoose(pp)\n\t} else if labRanked {\n\t\tlabPromote(pp)\n\t}\n"),
	insert("disable time-based preemption", "runtime/proc.go", "func retake(now int64) uint32 {\n", "\tif labOn {\n\t\treturn 0\n\t}\n"),
	replaceText("disable time slices", "runtime/proc.go", "const forcePreemptNS = 10 * 1000 * 1000", "const forcePreemptNS = 1 << 60"),
	insert("disable the background scavenger", "runtime/mgcscavenge.go", "func (s *scavengerState) wake() {\n", "\tif labOn {\n\t\treturn\n\t}\n"),
	// Goroutines outside the bubble also increment schedtick, so its value is not deterministic.
	replaceText("disable periodic polling of the global run queue", "runtime/proc.go", "if pp.schedtick%61 == 0 && ", "if !labOn && pp.schedtick%61 == 0 && "),
	replaceText("different schedules for different seeds", "runtime/proc.go", "if randomizeScheduler && next && randn(2) == 0 {",
		"if labOn && next && gp.bubble != nil && labNext()&3 == 0 {"),
	replaceText("disable scheduler randomisation under -race", "runtime/proc.go", "const randomizeScheduler = raceenabled", "const randomizeScheduler = false"),
	insert("assign goroutines to machines", "runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tmachine int32 // of the simulator\n"),
	insert("goroutines inherit their machine", "runtime/proc.go", "\t\tnewg.bubble = callergp.bubble\n", "\t\tnewg.machine = callergp.machine\n"),
	insert("paused and ended machines", "runtime/proc.go", "func ready(gp *g, traceskip int, next bool) {\n",
		"\tif gp.machine != 0 && labHolds(gp) {\n\t\treturn\n\t}\n"),
	insert("identify the machine in panics", "runtime/panic.go", "func fatalpanic(msgs *_panic) {\n", "\tlabPanics()\n"),
	replaceText("assign timer callbacks to machines", "time/sleep.go", "return newTimer(when(d), 0, goFunc, f, nil)", "return newTimer(when(d), 0, goFunc, labBind(f), nil)"),
	// A synctest bubble must also count as idle while its goroutines wait for locks or any channel,
	// because real programs sleep while holding locks, and block on package-level channels that
	// were created outside the bubble.
	insert("treat waiting for a lock as idle", "runtime/runtime2.go", "\twaitReasonSynctestSelect:        true,\n",
		"\twaitReasonSyncMutexLock: true, waitReasonSyncRWMutexRLock: true, waitReasonSyncRWMutexLock: true,\n"+
			"\twaitReasonSyncWaitGroupWait: true, waitReasonChanReceive: true, waitReasonChanSend: true, waitReasonSelect: true,\n"),
}

// settings prevents programs from reconfiguring the runtime, which must use a single processor and
// must not collect garbage while programs are running.
var settings = []change{
	insert("one processor", "runtime/debug.go", "func NumCPU() int {\n", "\tif labOne {\n\t\treturn 1\n\t}\n"),
	insert("one processor", "runtime/debug.go", "func GOMAXPROCS(n int) int {\n", onMachine("return int(labSetting(&labProcessors, int64(n), n > 0))")),
	insert("ignore garbage collector settings and requests", "runtime/mgc.go", "func GC() {\n", onMachine("labCollect()\n\t\treturn")),
	insert("ignore garbage collector settings and requests", "runtime/mgcpacer.go", "func setGCPercent(in int32) (out int32) {\n", onMachine("return int32(labSetting(&labGCPercent, int64(in), true))")),
	insert("ignore garbage collector settings and requests", "runtime/mgcpacer.go", "func setMemoryLimit(in int64) (out int64) {\n", onMachine("return labSetting(&labMemoryLimit, in, in >= 0)")),
	insert("ignore LockOSThread", "runtime/proc.go", "func LockOSThread() {\n", onMachine("return")),
}

// onMachine returns Go source code that executes the statement do only if the calling goroutine
// belongs to a simulated machine.
func onMachine(do string) string { return "\tif getg().machine != 0 {\n\t\t" + do + "\n\t}\n" }

// clocks gives each simulated machine a separate clock. As in production, a time.Time includes a
// monotonic reading that is unaffected by clock jumps.
var clocks = []change{
	insert("per-machine clocks", "runtime/time.go", "\tif bubble := getg().bubble; bubble != nil {\n\t\tsec = bubble.now / (1000 * 1000 * 1000)\n",
		"\t\tif labTest.on {\n\t\t\treturn labTestNow()\n\t\t}\n"+
			"\t\tif gp := getg(); gp.machine != 0 {\n\t\t\tnow := labTick(gp.machine, bubble.now+labClocks[gp.machine]+labDrifted(gp.machine, bubble.now))\n"+
			"\t\t\treturn now / (1000 * 1000 * 1000), int32(now % (1000 * 1000 * 1000)), labMonotonic(gp.machine, bubble.now)\n\t\t}\n"),
	insert("timers drift with the clock", "runtime/time.go", "func (t *timer) modify(when, period int64, f func(arg any, seq uintptr, delay int64), arg any, seq uintptr) bool {\n",
		"\twhen, period = labStretch(when, period)\n"),
	insert("constant time during initialisation", "runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {\n",
		"\tif getg().goid == 1 {\n\t\treturn labDate(), 0, labDate() * 1e9\n\t}\n"),
	replaceText("monotonic time does not depend on the start", "time/time.go", "var startNano int64 = runtimeNano() - 1", "var startNano int64 = 1"),
}

// inSocket returns a patch to package net that makes a netFD method delegate to the simulated
// socket, if the descriptor has one.
func inSocket(file, method, call string) change {
	return insert("simulated sockets", file, "func (fd *netFD) "+method+" {\n", fmt.Sprintf("\tif fd.lab != nil {\n\t\treturn %s\n\t}\n", call))
}

// rawSocket returns a patch to package net that makes a rawConn method delegate to the simulated
// socket, if the descriptor has one.
func rawSocket(method, call string) change {
	return insert("raw access to simulated sockets", "net/rawconn.go", "func (c *rawConn) "+method+" {\n", "\tif c.ok() && c.fd.lab != nil {\n\t\treturn c.fd.lab."+call+"\n\t}\n")
}

// network replaces real sockets with simulated sockets. Programs still see the concrete types that
// they expect, such as *net.TCPConn.
var network = []change{
	insert("simulated sockets", "net/fd_posix.go", "type netFD struct {\n", "\tlab LabSocket\n"),
	insert("simulated sockets", "net/sock_posix.go", "ctrlCtxFn func(context.Context, string, string, syscall.RawConn) error) (fd *netFD, err error) {\n",
		"\tif LabNewSocket != nil {\n\t\treturn labOpen(ctx, net, sotype, laddr, raddr, ctrlCtxFn)\n\t}\n"),
	inSocket("net/fd_unix.go", "accept() (netfd *netFD, err error)", "fd.labAccept()"),
	inSocket("net/fd_posix.go", "Close() error", "fd.lab.Close()"),
	inSocket("net/fd_posix.go", "shutdown(how int) error", "fd.lab.Shutdown(how != syscall.SHUT_WR, how != syscall.SHUT_RD)"),
	inSocket("net/fd_posix.go", "Read(p []byte) (n int, err error)", "fd.lab.Read(p)"),
	inSocket("net/fd_posix.go", "Write(p []byte) (nn int, err error)", "fd.lab.Write(p)"),
	inSocket("net/fd_posix.go", "readFromInet4(p []byte, from *syscall.SockaddrInet4) (n int, err error)", "fd.labReadFrom(p, from)"),
	inSocket("net/fd_posix.go", "readMsgInet4(p []byte, oob []byte, flags int, sa *syscall.SockaddrInet4) (n, oobn, retflags int, err error)", "fd.labReadMsg(p, sa)"),
	inSocket("net/fd_posix.go", "writeToInet4(p []byte, sa *syscall.SockaddrInet4) (n int, err error)", "fd.labWriteTo(p, sa)"),
	inSocket("net/fd_posix.go", "writeMsgInet4(p []byte, oob []byte, sa *syscall.SockaddrInet4) (n int, oobn int, err error)", "fd.labWriteMsg(p, sa)"),
	inSocket("net/fd_posix.go", "SetDeadline(t time.Time) error", "fd.lab.SetDeadline(t, true, true)"),
	inSocket("net/fd_posix.go", "SetReadDeadline(t time.Time) error", "fd.lab.SetDeadline(t, true, false)"),
	inSocket("net/fd_posix.go", "SetWriteDeadline(t time.Time) error", "fd.lab.SetDeadline(t, false, true)"),
	inSocket("net/fd_unix.go", "dup() (f *os.File, err error)", "fd.labDup()"),
	inSocket("net/writev_unix.go", "writeBuffers(v *Buffers) (n int64, err error)", "fd.labWriteBuffers(v)"),
	insert("simulated socket options", "internal/poll/sockopt.go", "func (fd *FD) SetsockoptInt(level, name, arg int) error {\n", "\tif fd.Sysfd == LabSocket {\n\t\treturn nil\n\t}\n"),
	insert("simulated socket options", "net/sockopt_posix.go", "func setLinger(fd *netFD, sec int) error {\n", "\tif fd.lab != nil {\n\t\treturn fd.lab.SetLinger(sec)\n\t}\n"),
	rawSocket("Control(f func(uintptr)) error", "Control(f)"),
	rawSocket("Read(f func(uintptr) bool) error", "RawRead(f)"),
	rawSocket("Write(f func(uintptr) bool) error", "RawWrite(f)"),
	insert("no sendfile", "net/tcpsock_posix.go", "func (c *TCPConn) readFrom(r io.Reader) (int64, error) {\n", "\tif c.fd.lab != nil {\n\t\treturn genericReadFrom(c, r)\n\t}\n"),
	insert("no splice", "net/tcpsock_posix.go", "func (c *TCPConn) writeTo(w io.Writer) (int64, error) {\n", "\tif c.fd.lab != nil {\n\t\treturn genericWriteTo(c, w)\n\t}\n"),
	insert("host names", "net/lookup.go", "func (r *Resolver) lookupIPAddr(ctx context.Context, network, host string) ([]IPAddr, error) {\n", "\tif LabLookup != nil {\n\t\treturn labLookup(host)\n\t}\n"),
	insert("host names", "net/lookup_unix.go", "func (r *Resolver) lookupHost(ctx context.Context, host string) (addrs []string, err error) {\n", "\tif LabLookup != nil {\n\t\treturn labLookupHost(host)\n\t}\n"),
	insert("disable real DNS queries", "net/dnsclient_unix.go", "name string, qtype dnsmessage.Type) (dnsmessage.Parser, string, error) {\n",
		"\tif LabLookup != nil {\n\t\treturn dnsmessage.Parser{}, \"\", newDNSError(errNoSuchHost, name, \"\")\n\t}\n"),
	insert("simulated network interfaces", "net/interface.go", "func Interfaces() ([]Interface, error) {\n", "\tif LabAddress != nil {\n\t\treturn labInterfaces(), nil\n\t}\n"),
	insert("simulated network interfaces", "net/interface.go", "func InterfaceAddrs() ([]Addr, error) {\n", "\tif LabAddress != nil {\n\t\treturn labAddresses(), nil\n\t}\n"),
	insert("simulated network interfaces", "net/interface.go", "func (ifi *Interface) Addrs() ([]Addr, error) {\n", "\tif LabAddress != nil {\n\t\treturn labAddresses(), nil\n\t}\n"),
}

// defaults gives each machine private instances of the standard library's global defaults.
// Otherwise machines would share the pooled connections of http.DefaultTransport, and requests
// would hang after one of the machines crashed.
var defaults = []change{
	insert("per-machine http.DefaultTransport connections", "net/http/transport.go", "type connectMethodKey struct {\n", "\tmachine int32\n"),
	insert("per-machine http.DefaultTransport connections", "net/http/transport.go", "\treturn connectMethodKey{\n", "\t\tmachine: labMachine(),\n"),
	insert("http.DefaultServeMux", "net/http/server.go", "func (mux *ServeMux) registerErr(patstr string, handler Handler) error {\n", "\tmux = mux.labRegister(patstr, handler)\n"),
	insert("http.DefaultServeMux", "net/http/server.go", "func (mux *ServeMux) findHandler(r *Request) (h Handler, patStr string, _ *pattern, matches []string) {\n", "\tmux = mux.lab()\n"),
	replaceText("rpc.DefaultServer", "net/rpc/server.go", "server.serviceMap.LoadOrStore(", "server.lab().serviceMap.LoadOrStore("),
	replaceText("rpc.DefaultServer", "net/rpc/server.go", "server.serviceMap.Load(", "server.lab().serviceMap.Load("),
}

// files lets the simulator intercept system calls, so that it controls how paths are resolved,
// which data survives a power failure, and how long calls take. Patching Syscall and Syscall6 is
// enough, because all packages go through these two functions.
var files = []change{
	systemCall("Syscall(trap, a1, a2, a3 uintptr)", "nil, nil, nil"),
	systemCall("Syscall6(trap, a1, a2, a3, a4, a5, a6 uintptr)", "labPointer(a4), labPointer(a5), labPointer(a6)"),
	// Disable zero-copy I/O, because the kernel would transfer data without the simulator seeing
	// it.
	insert("disable zero-copy I/O", "os/zero_copy_linux.go", "func (f *File) writeTo(w io.Writer) (written int64, handled bool, err error) {\n", notHandled),
	insert("disable zero-copy I/O", "os/zero_copy_linux.go", "func (f *File) readFrom(r io.Reader) (written int64, handled bool, err error) {\n", notHandled),
	insert("per-machine environment variables", "syscall/env_unix.go", "func runtime_envs() []string // in package runtime\n", "\nfunc copyenv() {\n\tcopyOnce()\n\tlabSwapEnvironment()\n}\n"),
	replaceText("per-machine environment variables", "syscall/env_unix.go", "var copyenv = sync.OnceFunc(", "var copyOnce = sync.OnceFunc("),
	insert("constant memory size", "syscall/zsyscall_linux_ARCH.go", "func Sysinfo(info *Sysinfo_t) (err error) {\n",
		"\tif LabCall != nil {\n\t\t*info = labMemory\n\t\treturn nil\n\t}\n"),
}

// systemCall returns a change that redirects a system call entry point to the simulator.
func systemCall(function, rest string) change {
	return insert("intercept system calls", "syscall/syscall_linux.go", "func "+function+" (r1, r2 uintptr, err Errno) {\n",
		"\tif labTakes() {\n\t\treturn labCall(trap, labPointer(a1), labPointer(a2), labPointer(a3), "+rest+")\n\t}\n")
}

const notHandled = "\tif LabExit != nil || LabTemporary != \"\" {\n\t\treturn 0, false, nil\n\t}\n"

// system virtualises the remaining process state that differs between runs or machines: the host
// name, the process ID, exiting, and starting other programs.
var system = []change{
	insert("simulated host name", "os/sys.go", "func Hostname() (name string, err error) {\n", "\tif LabHostname != nil {\n\t\treturn LabHostname(), nil\n\t}\n"),
	insert("intercept os.Exit", "os/proc.go", "func Exit(code int) {\n", "\tif LabExit != nil {\n\t\tLabExit(code)\n\t}\n"),
	insert("prevent starting other programs", "os/exec_posix.go", "func startProcess(name string, argv []string, attr *ProcAttr) (p *Process, err error) {\n",
		"\tif LabExit != nil {\n\t\treturn nil, &PathError{Op: \"fork/exec\", Path: name, Err: errLabStart}\n\t}\n"),
	replaceText("simulated process ID", "os/exec.go", "func Getpid() int { return syscall.Getpid() }", "func Getpid() int { return labPid() }"),
}
