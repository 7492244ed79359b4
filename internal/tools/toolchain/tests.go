package toolchain

import (
	"fmt"
	"strings"
	"time"
)

// tests lists the patches for "quorumlab test". They have no effect in other programs.
var tests = slicesOf(testProcess, testOrder, testPoints(), testFiles(), testPipes, testWork)

// testProcess lets an entire test binary run inside a synctest bubble. See
// added/runtime.tests.go.txt.
var testProcess = []change{
	insert("deadlock detection and garbage collection in tests", "runtime/synctest.go", "\t\tgopark(synctestidle_c, nil, waitReasonSynctestRun, traceBlockSynctest, 0)\n", "\t\tlabIdle()\n"),
	insert("test exit hook", "runtime/proc.go", "func os_beforeExit(exitCode int) {\n", "\tlabExit(exitCode)\n"),
	insert("prevent starting other programs", "os/exec_posix.go", "func startProcess(name string, argv []string, attr *ProcAttr) (p *Process, err error) {\n",
		"\tlabRefuse(\"starts the program \" + name)\n"),
	atStart("stuck goroutines", "runtime/panic.go", "preprintpanics(p *_panic)", "labReportStuck()"),
	atStart("stuck goroutines", "runtime/panic.go", "internal_sync_fatal(s string)", "labReportStuck()"),
	atStart("stuck goroutines", "runtime/panic.go", "sync_fatal(s string)", "labReportStuck()"),
	atStart("no profiles", "runtime/cpuprof.go", "SetCPUProfileRate(hz int)", `if hz > 0 { labRefuse("starts a CPU profile") }`),
	atStart("no profiles", "runtime/trace.go", "StartTrace() error", `labRefuse("starts an execution trace")`),
	atStart("no benchmarks", "testing/benchmark.go", "Benchmark(f func(b *B)) BenchmarkResult", `labRefuse("runs a benchmark")`),
	// Hide the goroutine that started the bubble, because a library such as goleak would report it
	// as a leak.
	insert("stack traces in tests", "runtime/traceback.go", "func tracebackothers(me *g) {\n",
		"\tif labTest.on {\n\t\ttracebacksomeothers(me, func(gp *g) bool { return gp != labTest.bubble.root })\n\t\treturn\n\t}\n"),
	// Printing can consume the runtime's random numbers, through maps and, under -race, through
	// sync.Pool. Use separate random streams for these, so that adding a print statement does not
	// change the run.
	insert("keep printing from affecting a test", "runtime/rand.go", "func maps_rand() uint64 {\n",
		"\tif labTest.on && getg().bubble != nil {\n\t\treturn labOwnNext(labForMaps)\n\t}\n"),
	insert("keep printing from affecting a test", "runtime/rand.go", "func randn(n uint32) uint32 {\n",
		"\tif labTest.on {\n\t\tlabTest.aside++\n\t\treturn uint32(labHash(labTest.aside, 0) % uint64(n))\n\t}\n"),
}

// noSockets lists the standard library patches that abort a test if it opens a socket, because the
// test would otherwise wait for the real network.
var noSockets = []change{
	insert("no real sockets", "net/sock_posix.go", "ctrlCtxFn func(context.Context, string, string, syscall.RawConn) error) (fd *netFD, err error) {\n",
		"\tlabRefuse(\"opens a socket, which needs Linux\")\n"),
}

// testOrder lists the runtime patches that control the order in which goroutines run, so that a
// failure can be traced to a scheduling decision. See added/runtime.order.go.txt.
var testOrder = []change{
	atStart("goroutine order in tests", "runtime/proc.go", "runqput(pp *p, gp *g, next bool)", "if labTest.on { labEnqueue(gp); next = false }"),
	atStart("goroutine order in tests", "runtime/proc.go", "execute(gp *g, inheritTime bool)", "labExecute(gp)"),
	replaceText("salted random numbers", "math/rand/rng.go", "\treturn uint64(x)\n", "\treturn uint64(x) ^ labNoise()\n"),
	replaceText("salted random numbers", "math/rand/v2/pcg.go", "\treturn hi\n", "\treturn hi ^ labNoise()\n"),
}

// atStart returns a change that inserts a statement at the start of a function. The statement goes
// on the same line as the signature, which preserves the file's line numbers.
func atStart(name, file, function, statement string) change {
	return insert(name, file, "\nfunc "+function+" {", statement+";")
}

// testPoints returns the changes that add the scheduling points used only by "quorumlab test". See
// added/runtime.calls.go.txt.
func testPoints() []change {
	all := []change{
		insert(switchesName, "time/sleep.go", "\npackage time\n", "import \"internal/runtime/sys\"\n"),
		atStart(switchesName, "io/pipe.go", "(p *pipe) write(b []byte) (n int, err error)", "labFilePoint()"),
		atStart(switchesName, "net/pipe.go", "(p *pipe) write(b []byte) (n int, err error)", "labCallPoint()"),
	}
	in := func(file string, kind pointKind, functions ...string) {
		for _, f := range functions {
			all = append(all, atStart(switchesName, file, f, fmt.Sprintf("labTestPoint(sys.GetCallerPC(), %d)", kind)))
		}
	}
	in("runtime/chan.go", poll, "chanlen(c *hchan) int")
	in("time/sleep.go", before, "(t *Timer) Stop() bool", "(t *Timer) Reset(d Duration) bool")
	in("sync/map.go", before, "(m *Map) Clear()", "(m *Map) Swap(key, value any) (previous any, loaded bool)",
		"(m *Map) CompareAndSwap(key, old, new any) (swapped bool)", "(m *Map) CompareAndDelete(key, old any) (deleted bool)",
		"(m *Map) Range(f func(key, value any) bool)")
	in("sync/atomic/type.go", before, atomicMethods("Uintptr", "uintptr")...)
	in("sync/atomic/type.go", before, "(x *Uintptr) Add(delta uintptr) (new uintptr)")
	for _, number := range []string{"Int32", "Int64", "Uint32", "Uint64", "Uintptr"} {
		for _, method := range []string{"And", "Or"} {
			in("sync/atomic/type.go", before, fmt.Sprintf("(x *%s) %s(mask %s) (old %[3]s)", number, method, strings.ToLower(number)))
		}
	}
	return all
}

// testFiles returns the changes that turn file operations into scheduling points and report which
// paths they modify. See added/os.tests.go.txt.
func testFiles() (all []change) {
	const (
		looks    = "labFilePoint()"
		uses     = "f.labPoint()"
		modifies = "if f.labPoint() { defer labStamp(f.name) }"
	)
	in := func(file, statement string, functions ...string) {
		for _, f := range functions {
			all = append(all, atStart("file operations in tests", "os/"+file, f, statement))
		}
	}
	in("file.go", uses, "(f *File) Read(b []byte) (n int, err error)", "(f *File) ReadAt(b []byte, off int64) (n int, err error)",
		"(f *File) Seek(offset int64, whence int) (ret int64, err error)")
	in("file.go", modifies, "(f *File) Write(b []byte) (n int, err error)", "(f *File) WriteAt(b []byte, off int64) (n int, err error)",
		"(f *File) ReadFrom(r io.Reader) (n int64, err error)")
	in("file.go", "if labOpen(name, flag) { defer labStamp(name) }", "OpenFile(name string, flag int, perm FileMode) (*File, error)")
	in("file.go", "if labCreate(name) { defer labStamp(name) }", "Mkdir(name string, perm FileMode) error")
	in("file.go", "labMove(oldpath, newpath)", "Rename(oldpath, newpath string) error")
	in("file.go", "labLook(name)", "Readlink(name string) (string, error)", "Chmod(name string, mode FileMode) error")
	in("file_posix.go", uses, "(f *File) Close() error", "(f *File) Sync() error")
	in("file_posix.go", modifies, "(f *File) Truncate(size int64) error")
	in("stat.go", "labLook(name)", "Stat(name string) (FileInfo, error)", "Lstat(name string) (FileInfo, error)")
	in("dir.go", uses, "(f *File) Readdir(n int) ([]FileInfo, error)", "(f *File) Readdirnames(n int) (names []string, err error)",
		"(f *File) ReadDir(n int) ([]DirEntry, error)")
	in("dir.go", "labLook(name)", "ReadDir(name string) ([]DirEntry, error)")
	in("path.go", "labChange(path)", "RemoveAll(path string) error")
	in("stat_unix.go", uses, "(f *File) Stat() (FileInfo, error)")
	for _, file := range []string{"file_unix.go", "file_windows.go"} {
		in(file, "if labChange(name) { defer labStamp(name) }", "Truncate(name string, size int64) error")
		in(file, "labChange(name)", "Remove(name string) error")
		in(file, "labMove(oldname, newname)", "Link(oldname, newname string) error")
		in(file, "labCreate(newname)", "Symlink(oldname, newname string) error")
	}
	in("root.go", looks, "(r *Root) Stat(name string) (FileInfo, error)", "(r *Root) Lstat(name string) (FileInfo, error)")
	in("root.go", "labOpen(joinPath(r.Name(), name), flag)", "(r *Root) OpenFile(name string, flag int, perm FileMode) (*File, error)")
	in("root.go", "labCreate(joinPath(r.Name(), name))", "(r *Root) Mkdir(name string, perm FileMode) error", "(r *Root) MkdirAll(name string, perm FileMode) error")
	in("root.go", "labChange(joinPath(r.Name(), name))", "(r *Root) Remove(name string) error", "(r *Root) RemoveAll(name string) error")
	in("root.go", "labMove(joinPath(r.Name(), oldname), joinPath(r.Name(), newname))",
		"(r *Root) Rename(oldname, newname string) error", "(r *Root) Link(oldname, newname string) error")
	return all
}

// testSystemCalls returns the Linux-only changes for tests that call package syscall directly.
func testSystemCalls() (all []change) {
	const name = "system calls in tests"
	in := func(file, statement string, functions ...string) {
		for _, f := range functions {
			all = append(all, atStart(name, "syscall/"+file, f, statement))
		}
	}
	for _, file := range []string{"syscall/syscall_unix.go", "syscall/syscall_linux.go"} {
		all = append(all, replaceText(name, file, "\npackage syscall\n", "\npackage syscall; import labsys \"internal/runtime/sys\"\n"))
	}
	point := fmt.Sprintf("labTestPoint(labsys.GetCallerPC(), %d)", call)
	in("syscall_unix.go", point, "Read(fd int, p []byte) (n int, err error)", "Write(fd int, p []byte) (n int, err error)",
		"Pread(fd int, p []byte, offset int64) (n int, err error)", "Pwrite(fd int, p []byte, offset int64) (n int, err error)")
	in("syscall_linux.go", point, "Open(path string, mode int, perm uint32) (fd int, err error)")
	in("exec_unix.go", `if labFilePoint() { labRefuse("starts " + argv0 + " without package os") }`,
		"ForkExec(argv0 string, argv []string, attr *ProcAttr) (pid int, err error)", "Exec(argv0 string, argv []string, envv []string) (err error)",
		"StartProcess(argv0 string, argv []string, attr *ProcAttr) (pid int, handle uintptr, err error)")
	in("zsyscall_linux_ARCH.go", `labRefuse("sends a signal to a thread")`, "Tgkill(tgid int, tid int, sig Signal) (err error)")
	const realClock = `labRefuse("reads the clock without package time")`
	in("syscall_linux_amd64.go", realClock, "Gettimeofday(tv *Timeval) (err error)", "Time(t *Time_t) (tt Time_t, err error)")
	in("zsyscall_linux_arm64.go", realClock, "Gettimeofday(tv *Timeval) (err error)")
	return all
}

// testPipes lets virtual time advance while a goroutine is blocked on an os.Pipe.
var testPipes = []change{
	replaceText("pipes in tests", "runtime/synctest.go", "\t\tlabIdle()\n", "\t\tif labPollFiles() {\n\t\t\tlock(&bubble.mu)\n\t\t\tcontinue\n\t\t}\n\t\tlabIdle()\n"),
	atStart("pipes in tests", "runtime/netpoll_epoll.go", "netpoll(delay int64) (gList, int32)", onlyPoller),
	atStart("pipes in tests", "runtime/netpoll_kqueue.go", "netpoll(delay int64) (gList, int32)", onlyPoller),
	atStart("pipes in tests", "runtime/netpoll.go", "poll_runtime_pollSetDeadline(pd *pollDesc, d int64, mode int)",
		"if labInTest(getg()) { pd.rt.isFake = true; pd.wt.isFake = true }"),
	atStart("pipes in tests", "runtime/sema.go", "poll_runtime_Semacquire(addr *uint32)",
		"if labInTest(getg()) { semacquire1(addr, false, 0, 0, waitReasonSyncMutexLock); return }"),
}

// onlyPoller is Go source code to insert in the runtime's netpoll function. It disables polling for
// every goroutine except the simulator's own poller, labPollFiles. A thread that would have blocked
// sleeps briefly instead, so that it does not spin.
const onlyPoller = "if labTest.on && getg() != labPoller.ptr() { if delay != 0 { usleep(100) }; return gList{}, 0 }"

// testWork lists the patches that advance virtual time during expensive computation (see
// added/runtime.work.go.txt). They cover package gob because distributed systems course labs spend
// most of their time there.
var testWork = []change{
	atStart("charge virtual time for computation", "runtime/malloc.go", "mallocgcLarge(size uintptr, typ *_type, needzero bool) (unsafe.Pointer, uintptr)", "labChargeMemory(size)"),
	// Clear sync.Pools only when the test requests a collection. Otherwise the timing of garbage
	// collections would determine which allocations happen.
	replaceText("charge virtual time for computation", "runtime/mgc.go", "\tif poolcleanup != nil {\n", "\tif poolcleanup != nil && (!labTest.on || labTest.collect) {\n"),
	costs("encoding/gob/encoder.go", "NewEncoder(w io.Writer) *Encoder", 20*time.Microsecond),
	costs("encoding/gob/decoder.go", "NewDecoder(r io.Reader) *Decoder", 150*time.Microsecond),
	costs("encoding/gob/encode.go", "(state *encoderState) encodeUint(x uint64)", 150*time.Nanosecond),
	costs("encoding/gob/decode.go", "(state *decoderState) decodeUint() (x uint64)", 150*time.Nanosecond),
}

// costs returns a standard library patch that advances virtual time by cost on each call to the
// given function.
func costs(file, function string, cost time.Duration) change {
	return atStart("charge virtual time for computation", file, function, fmt.Sprintf("labCharge(%d)", cost))
}
