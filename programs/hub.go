//go:build quorumlab

package programs

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// serve performs a single run in the current process, and then exits the process. It returns
// without doing anything if the process was started for a different call to Test.
func serve(t *testing.T, c Cluster, call int) {
	if os.Getenv(inProcess) != fmt.Sprint(call) {
		return
	}
	o, r, err := enterRun()
	if err != nil {
		t.Fatal(err)
	}
	cryptotest.SetGlobalRandom(t, r.Seed)
	synctest.Test(t, func(*testing.T) {
		h := &hub{kernel: newKernel(c, o, r, 0), children: make(map[int32]*child), machines: make(map[int32]node.ID), state: make(State)}
		h.tests = watchTest(t)
		defer h.reportFatal()
		var mirror *run
		s := c.scenario(func(w *sim.World, _ lab.Replay) lab.Programs {
			mirror = newRun(w, h, r, c, o.First)
			return mirror
		})
		// If a program failed, still send the empty batch that marks the end of the run. The test
		// process reads ahead, and must reach that marker without an error so that its own
		// simulation of the run can report the failure.
		if err := r.Mirror(s, s.Protocols[0]); err != nil && mirror.failure == nil {
			fmt.Fprintln(os.Stderr, err)
			h.exit(1)
		}
		h.report(batch{}) // an empty batch marks the end of the run
		h.exit(0)
	})
}

// hub executes the programs of one run, in that run's dedicated process, and reports their actions
// to the simulator. Functions and clients share the hub's simulated kernel, while each start of a
// Command creates a child process with a separate kernel. The processes run in lockstep: only one
// runs at a time, and it runs until it is idle again.
type hub struct {
	kernel   *kernel
	own      []record         // pending commands for the hub's kernel
	children map[int32]*child // keyed by incarnation number
	order    []*child         // most recent child of each machine, in the order in which they run
	machines map[int32]node.ID
	state    State
	tests    testLogs
	turn     uint64
	now      time.Duration
	packed   []byte
}

// advance implements source. It delivers the simulator's commands, and runs the programs until one
// of them performs an action or the virtual time would pass until.
func (h *hub) advance(turn uint64, now, until time.Duration, commands []record) (batch, error) {
	if len(commands) == 0 && h.next() > until {
		return batch{}, nil
	}
	h.turn, h.now = turn, max(h.now, now)
	for _, r := range commands {
		h.route(r)
	}
	done := h.step()
	for len(done) == 0 && h.next() <= until {
		h.now = max(h.now, h.next())
		done = h.step()
	}
	b := batch{turn, h.now, h.checkInvariant(done)}
	b.All = append(b.All, h.tests.failure()...)
	if len(b.All) > 0 {
		h.report(b)
	}
	return b, nil
}

// next returns the earliest time at which a timer expires in any program.
func (h *hub) next() time.Duration {
	next := h.kernel.next
	for _, c := range h.order {
		next = min(next, c.next)
	}
	return next
}

// route queues a command from the simulator for the process that runs the target program, which is
// either this process or a child.
func (h *hub) route(r record) {
	k := h.kernel
	switch id := h.machines[r.Life]; r.Kind {
	case upgrade:
		k.upgrades[id]++
		return
	case kill:
		delete(h.state, k.machine(id).Name())
	case boot:
		id = node.ID(r.ID)
		h.machines[r.Life] = id
		if v := k.cluster.version(id, k.upgrades[id]); v.pkg != "" {
			h.replaceChild(id, r.Life, v)
		}
	}
	if c := h.children[r.Life]; c != nil {
		c.commands = append(c.commands, r)
		c.ended = c.ended || r.Kind == kill
	} else {
		h.own = append(h.own, r)
	}
}

// replaceChild starts a new child process for a machine that is booting. The process from the
// machine's previous boot is told to exit only now, because it holds the state of the machine's
// disk.
func (h *hub) replaceChild(id node.ID, incarnation int32, v version) {
	if i := slices.IndexFunc(h.order, func(c *child) bool { return c.id == id }); i >= 0 {
		old := h.order[i]
		h.must(old, old.retire(h.now))
		delete(h.children, old.incarnation)
		h.order = slices.Delete(h.order, i, i+1)
	}
	c := &child{id: id, incarnation: incarnation}
	h.must(c, c.start(h.kernel, v))
	h.children[incarnation], h.order = c, append(h.order, c)
}

// step runs every process that has pending commands or expired timers, and returns the programs'
// actions.
func (h *hub) step() (done []record) {
	if len(h.own) > 0 || h.kernel.next <= h.now {
		done, h.own = h.kernel.step(h.now, h.own), h.own[:0]
		done = append(done, h.tests.failure()...)
	}
	for _, c := range h.order {
		if len(c.commands) > 0 || c.next <= h.now {
			more, err := c.step(h.now)
			h.must(c, err)
			done = append(done, more...)
		}
	}
	return done
}

// must aborts the run if a child process has failed. The child has already printed the cause.
func (h *hub) must(c *child, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "\nlife %d panics\n%s: %v\n", c.incarnation, h.kernel.machine(c.id).Name(), err)
		h.exit(2)
	}
}

// checkInvariant calls Cluster.Invariant after each action in done that publishes a value (see
// expect.Publish), and after the last action. If the invariant is violated, it appends a failure
// record.
func (h *hub) checkInvariant(done []record) []record {
	invariant := h.kernel.cluster.Invariant
	if invariant == nil {
		return done
	}
	for i, r := range done {
		if r.Kind == published && r.Life != 0 {
			name := h.kernel.machine(h.machines[r.Life]).Name()
			if h.state[name] == nil {
				h.state[name] = make(map[string]string)
			}
			h.state[name][string(r.Data[:r.Number])] = string(r.Data[r.Number:])
		} else if i < len(done)-1 {
			continue
		}
		if err := invariant(h.state); err != nil {
			return append(done, record{Kind: failed, Life: r.Life, Data: packViolation("Invariant", err)})
		}
	}
	return append(done, h.kernel.take()...) // include any assertions made by the invariant itself
}

// reportFatal must be deferred. If Cluster.Invariant calls t.Fatal, which terminates the goroutine
// that drives the programs, reportFatal sends the failure to the test process and exits.
func (h *hub) reportFatal() {
	if failure := h.tests.failure(); failure != nil {
		h.report(batch{h.turn, h.now, failure})
		h.report(batch{})
		h.exit(0)
	}
}

// report sends the programs' actions to the test process, which replays them.
func (h *hub) report(b batch) {
	h.packed = b.pack(h.packed)
	if _, err := toParent.Write(h.packed); err != nil {
		h.exit(0) // the test process has closed the pipe and needs no more data
	}
}

// close implements source.
func (h *hub) close() {
	for _, c := range h.order {
		if h.kernel.options.Cover {
			c.commands = nil
			_ = c.retire(h.now) // the child may already have failed
		}
		c.kill()
	}
	h.order = nil
}

// exit terminates the child processes and then the current process.
func (h *hub) exit(code int) {
	h.close()
	h.kernel.writeCoverage(0)
	syscall.Exit(code)
}

// enterRun prepares the current process for a run, and reads the options and replay file that the
// test process wrote.
func enterRun() (o options, r lab.Replay, err error) {
	os.Clearenv()
	setEnvironment(environment)
	const whenParentDies = 1
	// Die with the parent process, because a stuck program would never notice that the parent has
	// exited.
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, whenParentDies, uintptr(syscall.SIGKILL), 0)
	if err = readJSON(optionsFile, &o); err == nil {
		r, err = lab.ReadReplayFile(runFile)
	}
	return o, r, err
}

func setEnvironment(variables []string) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		os.Setenv(name, value)
	}
}

func readJSON(path string, v any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
