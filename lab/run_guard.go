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

// CallLimit is how much real time one call of a handler may take in [Test]. Handlers normally
// take microseconds.
const CallLimit = 20 * time.Second

// programsLimit is the same for existing programs. They are compiled code of any size, and package
// programs notices earlier if they hang.
const programsLimit = 5 * time.Minute

// checkLimit is how much real time may pass between calls of handlers, while runs are checked.
// Checkers stop earlier by themselves: see judgeTimeout, and explaining a violation may take as
// long again. So only something like a String method can exceed it.
const checkLimit = 150 * time.Second

// limits are what runs may use of the real machine. Without them, a handler that waits forever or
// fills the memory would end the test without a message.
type limits struct {
	call   time.Duration // one call of a handler
	memory uint64        // bytes for all runs of the process, without searches of checkers
}

// testLimits are far above what handlers need. All cores share the memory.
func testLimits() limits {
	return limits{call: CallLimit, memory: 2<<30 + uint64(runtime.GOMAXPROCS(0))<<28}
}

// guard watches runs, and ends them if they exceed the limits.
type guard struct {
	limits limits
	calls  atomic.Uint64                  // of handlers; all in an exploration, otherwise one between two looks
	looked atomic.Bool                    // no call was counted since the last look
	full   atomic.Pointer[node.Violation] // set if the memory is full
	ended  atomic.Bool                    // a run was ended because the memory is full
	main   chan string                    // receives the name of the goroutine of the guarded function
	batch  sync.RWMutex                   // like sharedMemory, for the runs of a batch

	mu      sync.Mutex
	running []string // goroutines that are calling handlers; other runs are being checked
	over    bool     // the guarded function has ended or was abandoned
}

// checking counts the guards of this process without a run that is calling handlers. Each of them
// may be using memory for a search.
var checking atomic.Int64

// called notes a call of a handler. It returns an error if the run must end.
//
// One call after each look is enough to show that the runs don't hang. All cores share the guard, and would
// wait for each other if they counted every call.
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

// runs says that this goroutine begins to call handlers. Call ends when it stops.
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

// caller returns a goroutine that is calling handlers, or an empty string.
func (g *guard) caller() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.running) == 0 {
		return ""
	}
	return g.running[0]
}

// finish stops counting the guard.
func (g *guard) finish() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.over = true
	if len(g.running) == 0 {
		checking.Add(-1)
	}
}

// Guarded runs a function that makes runs of the scenario, with the limits that [Test] has for
// hanging handlers and for memory. It returns a *node.Violation if a call of a handler exceeds
// the given real time or the runs fill the memory, and abandons them. If the handler that fills
// the memory doesn't return, nothing can stop it: then Guarded panics with the *node.Violation.
// It returns another error if a function panics that is no handler, such as Faults or a model.
func (s Scenario) Guarded(call time.Duration, run func(s Scenario)) error {
	l := testLimits()
	l.call = call
	return s.guarded(l, run)
}

func (s Scenario) guarded(l limits, run func(s Scenario)) error {
	defer ballast.Hold()()
	if s.hasPrograms() {
		l.call = max(l.call, programsLimit)
		if testflags.Debug != "" { // a debugger stops them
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

// activity changes whenever a handler is called, and when a run begins or ends.
type activity struct {
	calls  uint64
	caller string // a goroutine that is calling handlers, or empty
}

func (g *guard) activity() activity {
	now := activity{g.calls.Load(), g.caller()}
	g.looked.Store(true)
	return now
}

// interval is the time between two looks at the runs.
func (g *guard) interval() time.Duration { return min(g.limits.call/4, 100*time.Millisecond) }

// checkLimits checks the limits. The runs have made no progress for the given time.
func (g *guard) checkLimits(now activity, still time.Duration) error {
	switch {
	case now.caller == "" && still > checkLimit:
		return &node.Violation{Invariant: handlersReturn, Detail: fmt.Sprintf("checking a run took more than %v of real time%s", checkLimit, whereIs(<-g.main))}
	case now.caller == "":
		return nil
	case still > lockLimit && waitsForLock(runningCoroutine(now.caller)):
		return &node.Violation{Invariant: handlersReturn, Detail: lockedHandler + whereIs(now.caller)}
	case still > g.limits.call:
		return &node.Violation{Invariant: handlersReturn, Detail: fmt.Sprintf("a call of a handler took more than %v of real time%s", g.limits.call, whereIs(now.caller))}
	}
	// Checkers may need memory for their searches.
	limit := g.limits.memory + uint64(max(0, checking.Load()))*linearizability.MaxSearchMemory
	if g.full.Load() == nil && watchdog.HeapExceeds(limit) {
		g.full.Store(&node.Violation{Invariant: memoryIsBounded, Detail: fmt.Sprintf("the runs of this process use more than %d MiB", g.limits.memory>>20)})
	}
	if v := g.full.Load(); v != nil && still > looksBeforeExit*g.interval() {
		panic(&node.Violation{Invariant: v.Invariant, Detail: v.Detail + ", and a call of a handler does not return" + whereIs(now.caller)})
	}
	return nil
}

const (
	handlersReturn  = "Handlers Return"
	memoryIsBounded = "Memory Is Bounded"
)

// looksBeforeExit is the number of looks at the same call of a handler after which the process ends if
// the memory is full. It must end while it can still print the reason.
const looksBeforeExit = 10

// strayGoroutine explains a panic that no handler raised.
const strayGoroutine = "No handler was being called. If none of these calls is yours, a handler may have started a goroutine that uses its environment: go test -race finds that."

// end returns the error of a guarded function that has ended.
func (g *guard) end(e watchdog.Ending) error {
	switch _, ofDriver := e.Panic.(driverPanic); {
	case ofDriver:
		return fmt.Errorf("%v\n%s", e.Panic, e.Stack)
	case e.Panic != nil:
		return fmt.Errorf("%w\n%s", newCallbackError("a run", e), strayGoroutine)
	case !e.Returned:
		return &node.Violation{Invariant: handlersReturn, Detail: "a handler ended its goroutine, or another function of yours did, as t.FailNow, require and runtime.Goexit do; use panic instead"}
	case g.ended.Load():
		return g.full.Load()
	}
	return nil
}

// goroutineName is the name of the calling goroutine in stack traces.
func goroutineName() string {
	text := make([]byte, 64)
	text = text[:runtime.Stack(text, false)]
	name, _, _ := bytes.Cut(text, []byte(" ["))
	return string(name)
}

// whereIs says what a goroutine is waiting for, if anything, and where it is in the source.
func whereIs(name string) string {
	for stack := range bytes.SplitSeq(watchdog.Stacks(), []byte("\n\n")) {
		head, calls, _ := bytes.Cut(stack, []byte("\n"))
		if state, found := strings.CutPrefix(string(head), name+" ["); found {
			state, _, _ = strings.Cut(strings.TrimSuffix(state, "]:"), ",")
			if inner := runningCoroutine(name); state == "coroutine" && inner != "" {
				return whereIs(inner)
			}
			if strings.HasPrefix(state, "run") { // running, or runnable
				state = "it is still running"
			}
			return fmt.Sprintf(": %s\n%s", state, strings.Join(frames(calls), "\n"))
		}
	}
	return ""
}

// These limits end a run in which messages cause more messages, or timers more timers, and
// virtual time hardly passes. They are far above what any correct run needs.
const (
	maxCalls           = 5_000_000 // in a whole run of a swarm
	maxCallsPerSecond  = 500_000   // by an unknown implementation
	maxCallsPerInstant = 500_000   // at one moment
)

// callLimit counts the calls of the servers' handlers.
type callLimit struct {
	limit     int
	total     int
	instant   time.Duration // of the last call
	inInstant int           // calls at that moment
}

// callBudget is the limit for the whole run.
func (s *simulation) callBudget() int {
	p := s.plan
	switch _, service := s.pluggedIn().(workload.Service); {
	case !p.mustRespond:
		return math.MaxInt
	case service && p.trustsServers:
		return maxCalls / 10 // its runs are short
	case p.callLimit > 0:
		return p.callLimit
	case p.trustsServers:
		return math.MaxInt
	}
	return max(maxCalls, int(maxCallsPerSecond*p.length().Seconds()))
}

// count counts a call, and returns an error if there are too many.
func (l *callLimit) count(now time.Duration) error {
	if now != l.instant {
		l.instant, l.inInstant = now, 0
	}
	l.total++
	l.inInstant++
	switch {
	case l.inInstant > maxCallsPerInstant:
		return &node.Violation{Invariant: endless, Detail: fmt.Sprintf("servers were called %d times at the same virtual time: time does not pass", maxCallsPerInstant)}
	case l.total > l.limit:
		return &node.Violation{Invariant: endless, Detail: fmt.Sprintf("servers were called %d times: messages cause ever more messages", l.limit)}
	}
	return nil
}
