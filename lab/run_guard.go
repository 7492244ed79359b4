package lab

import (
	"bytes"
	"fmt"
	"math"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/system/ballast"
	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// CallLimit is the maximum real time that a single handler call may take in [Test]. Handler calls
// normally take microseconds.
const CallLimit = 20 * time.Second

// programsLimit replaces CallLimit for external programs. They can do an arbitrary amount of work
// in one call, and package programs detects hangs sooner by itself.
const programsLimit = 5 * time.Minute

// checkLimit is the maximum real time that may pass without a handler call while runs are being
// checked. Linearizability checks stop after historyTimeout, and explaining a violation may take as
// long again, so only something like a hanging String method can exceed this limit.
const checkLimit = 150 * time.Second

// limits specifies the real time and memory that runs may use. Without these limits, a handler that
// blocks forever or exhausts the memory would end the test without a useful message.
type limits struct {
	call   time.Duration // maximum duration of one handler call
	memory uint64        // maximum bytes for all runs in the process, excluding checker searches
}

// testLimits returns the default limits, which are far above what correct handlers need. The memory
// limit grows with the number of cores, because parallel runs share it.
func testLimits() limits {
	return limits{call: CallLimit, memory: 2<<30 + uint64(runtime.GOMAXPROCS(0))<<28}
}

// guard is a watchdog that stops runs that exceed its time or memory limits.
type guard struct {
	limits limits
	calls  atomic.Uint64                  // handler calls; exact for Explore, otherwise at most one per watchdog poll
	looked atomic.Bool                    // whether no call has been counted since the last poll
	full   atomic.Pointer[node.Violation] // set once the memory limit is exceeded
	ended  atomic.Bool                    // whether a run was stopped for exceeding the memory limit
	main   chan string                    // receives the name of the goroutine that runs the guarded function
	batch  sync.RWMutex                   // like sharedMemory, but for the runs of a sweep

	mu      sync.Mutex
	running []string // goroutines that are calling handlers, rather than checking a run
	over    bool     // whether the guarded function has returned or been abandoned
}

// checking is the number of watchdogs in this process whose runs are not currently calling
// handlers. Each may be running a linearizability check, whose search needs additional memory.
var checking atomic.Int64

// called records a handler call, and returns an error if the run must stop.
//
// One call per polling interval is enough to show that the runs are not hanging. Counting every
// call would cause contention, because all cores share the guard.
func (g *guard) called() error {
	if g == nil {
		return nil
	}
	if g.looked.Load() {
		g.looked.Store(false)
		g.calls.Add(1)
	}
	return g.checkMemory()
}

// count is like called, but counts every call.
func (g *guard) count() error {
	if g == nil {
		return nil
	}
	g.calls.Add(1)
	return g.checkMemory()
}

func (g *guard) checkMemory() error {
	if v := g.full.Load(); v != nil {
		g.ended.Store(true)
		return v
	}
	return nil
}

// runs records that the current goroutine is starting to call handlers. The caller must call the
// returned function when it has finished.
func (g *guard) runs() (ends func()) {
	if g == nil {
		return func() {}
	}
	name := goroutineName()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.running) == 0 && !g.over {
		checking.Add(-1)
	}
	g.running = append(g.running, name)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		i := 0
		for g.running[i] != name {
			i++
		}
		g.running = append(g.running[:i], g.running[i+1:]...)
		if len(g.running) == 0 && !g.over {
			checking.Add(1)
		}
	}
}

// caller returns the name of a goroutine that is calling handlers, or "" if there is none.
func (g *guard) caller() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.running) == 0 {
		return ""
	}
	return g.running[0]
}

// finish marks the guard as finished and removes it from the checking count.
func (g *guard) finish() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.over = true
	if len(g.running) == 0 {
		checking.Add(-1)
	}
}

// Guarded calls run with a copy of the scenario whose runs are subject to the same watchdog as in
// [Test]. If a handler call takes more real time than call, or the runs exceed the memory limit,
// Guarded abandons the runs and returns a *node.Violation. A handler that exceeds the memory limit
// and never returns cannot be stopped, so in that case Guarded panics with the *node.Violation.
//
// If a function other than a handler panics, such as Faults or a model, Guarded returns an ordinary
// error.
func (s Scenario) Guarded(call time.Duration, run func(s Scenario)) error {
	l := testLimits()
	l.call = call
	return s.guarded(l, run)
}

func (s Scenario) guarded(l limits, run func(s Scenario)) error {
	defer ballast.Hold()()
	if s.hasPrograms() {
		l.call = max(l.call, programsLimit)
		if testflags.Debug != "" { // a debugger may suspend the programs indefinitely
			l.call = schedules.Forever
		}
	}
	g := &guard{limits: l, main: make(chan string, 1)}
	s.guard = g
	checking.Add(1)
	defer g.finish()
	ending, err := watchdog.Run(func() {
		g.main <- goroutineName()
		run(s)
	}, g.interval(), g.activity, g.checkLimits)
	if err != nil {
		return err
	}
	return g.end(ending)
}

// activity is a sample of the guard's state. It changes when a handler is called, and when a run
// starts or ends.
type activity struct {
	calls  uint64
	caller string // a goroutine that is calling handlers, or empty
}

func (g *guard) activity() activity {
	now := activity{g.calls.Load(), g.caller()}
	g.looked.Store(true)
	return now
}

// interval returns how often the watchdog polls the runs.
func (g *guard) interval() time.Duration { return min(g.limits.call/4, 100*time.Millisecond) }

// checkLimits returns an error if the runs have exceeded a time limit, and records whether they
// have exceeded the memory limit. The still argument is the time since they last made progress.
func (g *guard) checkLimits(now activity, still time.Duration) error {
	switch {
	case now.caller == "" && still > checkLimit:
		detail := fmt.Sprintf("checking a run took more than %v of real time%s", checkLimit, whereIs(<-g.main))
		return &node.Violation{Invariant: handlersReturn, Detail: detail}
	case now.caller == "":
		return nil
	case still > lockLimit && waitsForLock(runningCoroutine(now.caller)):
		return &node.Violation{Invariant: handlersReturn, Detail: lockedHandler + whereIs(now.caller)}
	case still > g.limits.call:
		detail := fmt.Sprintf("a handler call took more than %v of real time%s", g.limits.call, whereIs(now.caller))
		return &node.Violation{Invariant: handlersReturn, Detail: detail}
	}
	// Allow extra memory for each linearizability search that may be running.
	limit := g.limits.memory + uint64(max(0, checking.Load()))*linearizability.MaxSearchMemory
	if g.full.Load() == nil && watchdog.HeapExceeds(limit) {
		detail := fmt.Sprintf("the runs in this process use more than %d MiB of memory", g.limits.memory>>20)
		g.full.Store(&node.Violation{Invariant: memoryIsBounded, Detail: detail})
	}
	if v := g.full.Load(); v != nil && still > looksBeforeExit*g.interval() {
		panic(&node.Violation{Invariant: v.Invariant, Detail: v.Detail + ", and a handler call has not returned" + whereIs(now.caller)})
	}
	return nil
}

const (
	handlersReturn  = "Handlers Return"
	memoryIsBounded = "Memory Is Bounded"
)

// looksBeforeExit is the number of polling intervals for which a handler call may keep running
// after the memory limit is exceeded. The process then panics, while it still has enough memory to
// print the reason.
const looksBeforeExit = 10

// strayGoroutine is the hint printed for a panic that occurred outside any handler call.
const strayGoroutine = "The panic occurred outside a handler call. If your code is not in this stack trace, " +
	"a handler may have started a goroutine that uses its node.Env. Run go test -race to check."

// end returns the error, if any, that describes how the guarded function terminated.
func (g *guard) end(e watchdog.Ending) error {
	switch _, ofDriver := e.Panic.(driverPanic); {
	case ofDriver:
		return fmt.Errorf("%v\n%s", e.Panic, e.Stack)
	case e.Panic != nil:
		return fmt.Errorf("%w\n%s", newCallbackError("a run", e), strayGoroutine)
	case !e.Returned:
		const detail = "a handler or another user function called runtime.Goexit, possibly through t.FailNow or require; use panic instead"
		return &node.Violation{Invariant: handlersReturn, Detail: detail}
	case g.ended.Load():
		return g.full.Load()
	}
	return nil
}

// goroutineName returns the name of the calling goroutine as it appears in stack traces, such as
// "goroutine 7".
func goroutineName() string {
	text := make([]byte, 64)
	text = text[:runtime.Stack(text, false)]
	name, _, _ := bytes.Cut(text, []byte(" ["))
	return string(name)
}

// whereIs returns the state and stack frames of the named goroutine, formatted for appending to an
// error message.
func whereIs(name string) string {
	for stack := range bytes.SplitSeq(watchdog.Stacks(), []byte("\n\n")) {
		head, calls, _ := bytes.Cut(stack, []byte("\n"))
		if state, found := strings.CutPrefix(string(head), name+" ["); found {
			state, _, _ = strings.Cut(strings.TrimSuffix(state, "]:"), ",")
			if inner := runningCoroutine(name); state == "coroutine" && inner != "" {
				return whereIs(inner)
			}
			if strings.HasPrefix(state, "run") { // "running" or "runnable"
				state = "it is still running"
			}
			return fmt.Sprintf(": %s\n%s", state, strings.Join(frames(calls), "\n"))
		}
	}
	return ""
}

// These limits stop a run in which messages or timers multiply while virtual time barely advances.
// They are far above what any correct run needs.
const (
	maxCalls           = 5_000_000 // in a whole swarm run
	maxCallsPerSecond  = 500_000   // per virtual second, for a user-defined implementation
	maxCallsPerInstant = 500_000   // without virtual time advancing
)

// callLimit counts server handler calls and enforces the limits on them.
type callLimit struct {
	limit     int
	total     int
	instant   time.Duration // virtual time of the last call
	inInstant int           // number of calls at that virtual time
}

// callBudget returns the maximum number of server handler calls for the whole run.
func (s *simulation) callBudget() int {
	p := s.plan
	switch _, service := s.pluggedIn().(workload.Service); {
	case !p.mustRespond:
		return math.MaxInt
	case service && p.trustsServers:
		return maxCalls / 10 // the built-in services have short runs
	case p.callLimit > 0:
		return p.callLimit
	case p.trustsServers:
		return math.MaxInt
	}
	return max(maxCalls, int(maxCallsPerSecond*p.length().Seconds()))
}

// count records a handler call at virtual time now, and returns a violation if a limit is exceeded.
func (l *callLimit) count(now time.Duration) error {
	if now != l.instant {
		l.instant, l.inInstant = now, 0
	}
	l.total++
	l.inInstant++
	switch {
	case l.inInstant > maxCallsPerInstant:
		detail := fmt.Sprintf("servers were called %d times without virtual time advancing", maxCallsPerInstant)
		return &node.Violation{Invariant: endless, Detail: detail}
	case l.total > l.limit:
		detail := fmt.Sprintf("servers were called %d times, which suggests an endless loop of messages", l.limit)
		return &node.Violation{Invariant: endless, Detail: detail}
	}
	return nil
}
