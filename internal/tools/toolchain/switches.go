package toolchain

import (
	"fmt"
	"path"
	"strings"
)

// pointKind is the kind of a scheduling point. Its values must match the constants in
// added/runtime.switch.go.txt.
type pointKind int

const (
	before pointKind = iota
	lock
	unlocked
	started
	poll
	clockNow
	call
)

const switchesName = "goroutine preemption"

// switches returns the changes that add scheduling points: the calls at which the runtime may
// preempt a goroutine.
func switches() []change {
	all := []change{
		insert(switchesName, "runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tlab labG\n"),
		insert(switchesName, "runtime/proc.go", "\t\tif mainStarted {\n\t\t\twakep()\n\t\t}\n\t})\n", "\tlabPoint(pc, labStarted)\n"),
		insert(switchesName, "runtime/proc.go", "\nfunc Gosched() {\n", "\tif labYields != nil {\n\t\tlabYields(sys.GetCallerPC(), labPoll)\n\t}\n"),
		insert(switchesName, "runtime/time.go", "func timeSleep(ns int64) {\n", "\tif ns <= 0 {\n\t\tlabPoint(sys.GetCallerPC(), labPoll)\n\t}\n"),
	}
	in := func(file string, kind pointKind, functions ...string) {
		for _, f := range functions {
			all = append(all, point(file, kind, f))
		}
	}
	for _, file := range []string{
		"sync/mutex.go", "sync/rwmutex.go", "sync/cond.go", "sync/waitgroup.go", "sync/once.go", "sync/map.go",
		"sync/atomic/type.go", "sync/atomic/value.go", "context/context.go", "time/time.go",
	} {
		all = append(all, insert(switchesName, file, "\npackage "+path.Base(path.Dir(file))+"\n", "import \"internal/runtime/sys\"\n"))
	}
	in("runtime/chan.go", before, "chansend1(c *hchan, elem unsafe.Pointer)", "closechan(c *hchan)",
		"chanrecv1(c *hchan, elem unsafe.Pointer)", "chanrecv2(c *hchan, elem unsafe.Pointer) (received bool)",
		"selectnbsend(c *hchan, elem unsafe.Pointer) (selected bool)", "selectnbrecv(elem unsafe.Pointer, c *hchan) (selected, received bool)")
	in("runtime/select.go", before, "selectgo(cas0 *scase, order0 *uint16, pc0 *uintptr, nsends, nrecvs int, block bool) (int, bool)")
	in("sync/mutex.go", lock, "(m *Mutex) Lock()")
	in("sync/mutex.go", before, "(m *Mutex) TryLock() bool")
	in("sync/mutex.go", unlocked, "(m *Mutex) Unlock()")
	in("sync/rwmutex.go", lock, "(rw *RWMutex) Lock()", "(rw *RWMutex) RLock()")
	in("sync/rwmutex.go", before, "(rw *RWMutex) TryLock() bool", "(rw *RWMutex) TryRLock() bool")
	in("sync/rwmutex.go", unlocked, "(rw *RWMutex) Unlock()", "(rw *RWMutex) RUnlock()")
	in("sync/cond.go", before, "(c *Cond) Wait()", "(c *Cond) Signal()", "(c *Cond) Broadcast()")
	in("sync/waitgroup.go", before, "(wg *WaitGroup) Add(delta int)", "(wg *WaitGroup) Done()", "(wg *WaitGroup) Wait()")
	in("sync/waitgroup.go", started, "(wg *WaitGroup) Go(f func())")
	in("sync/once.go", before, "(o *Once) Do(f func())")
	in("sync/map.go", before, "(m *Map) Load(key any) (value any, ok bool)", "(m *Map) Store(key, value any)", "(m *Map) Delete(key any)",
		"(m *Map) LoadOrStore(key, value any) (actual any, loaded bool)", "(m *Map) LoadAndDelete(key any) (value any, loaded bool)")
	in("sync/atomic/value.go", before, "(v *Value) Load() (val any)", "(v *Value) Store(val any)",
		"(v *Value) Swap(new any) (old any)", "(v *Value) CompareAndSwap(old, new any) (swapped bool)")
	in("sync/atomic/type.go", before, atomicMethods("Bool", "bool")...)
	in("sync/atomic/type.go", before, atomicMethods("Pointer[T]", "*T")...)
	for _, number := range []string{"Int32", "Int64", "Uint32", "Uint64"} {
		value := strings.ToLower(number)
		in("sync/atomic/type.go", before, atomicMethods(number, value)...)
		in("sync/atomic/type.go", before, fmt.Sprintf("(x *%s) Add(delta %s) (new %[2]s)", number, value))
	}
	in("context/context.go", before, "(c *cancelCtx) Err() error")
	in("time/time.go", poll, "Since(t Time) Duration", "Until(t Time) Duration")
	in("time/time.go", clockNow, "Now() Time")
	return all
}

// point returns a change that turns a function into a scheduling point. Depending on kind, the
// point is either on entry to the function or on return from it.
func point(file string, kind pointKind, function string) change {
	statement := fmt.Sprintf("labPoint(sys.GetCallerPC(), %d)", kind)
	if kind == unlocked || kind == started {
		statement = "defer " + statement
	}
	return atStart(switchesName, file, function, statement)
}

// atomicMethods returns the signatures of the methods that all sync/atomic types share, for the
// type with the given name and value type.
func atomicMethods(name, value string) (methods []string) {
	for _, method := range []string{"Load() V", "Store(val V)", "Swap(new V) (old V)", "CompareAndSwap(old, new V) (swapped bool)"} {
		methods = append(methods, "(x *"+name+") "+strings.ReplaceAll(method, "V", value))
	}
	return methods
}
