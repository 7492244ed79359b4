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

// serve makes one run, with its programs. It never returns from the call that the run is about.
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
		// The test reads ahead. It must find an end, and then what programs have broken, in its own run.
		if err := r.Mirror(s, s.Protocols[0]); err != nil && mirror.failure == nil {
			fmt.Fprintln(os.Stderr, err)
			h.exit(1)
		}
		h.report(batch{}) // the end
		h.exit(0)
	})
}

// hub is the source of a run in its own process. Functions and clients run in its kernel. Each life of a
// Command is a child process with another kernel. They go in lockstep: only one runs at any time, from one
// moment at which it has something to do until it is idle again.
type hub struct {
	kernel   *kernel
	own      []record         // commands for the kernel
	children map[int32]*child // by their life
	order    []*child         // the last one of each machine
	machines map[int32]node.ID
	state    State
	tests    testLogs
	turn     uint64
	now      time.Duration
	packed   []byte
}

// advance implements source: it lets the programs run.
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

// next returns when a program does something without a command.
func (h *hub) next() time.Duration {
	next := h.kernel.next
	for _, c := range h.order {
		next = min(next, c.next)
	}
	return next
}

// route passes a command to the process of its life.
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

// replaceChild starts the process for a life. That of the life before has stayed until now, to keep
// what the machine's disk remembers.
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

// step runs the processes that have something to do now, and returns what they did.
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

// must ends the run if a child has failed. The child has printed why.
func (h *hub) must(c *child, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "\nlife %d panics\n%s: %v\n", c.incarnation, h.kernel.machine(c.id).Name(), err)
		h.exit(2)
	}
}

// checkInvariant calls the invariant after each value that was published, and after all that the
// programs did. It adds a record if the invariant is broken.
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
	return append(done, h.kernel.take()...) // the invariant's own assertions
}

// reportFatal, when deferred, ends the run if the invariant has called t.Fatal, which ends the hub's goroutine.
func (h *hub) reportFatal() {
	if failure := h.tests.failure(); failure != nil {
		h.report(batch{h.turn, h.now, failure})
		h.report(batch{})
		h.exit(0)
	}
}

// report sends what the programs did to the test, which repeats it.
func (h *hub) report(b batch) {
	h.packed = b.pack(h.packed)
	if _, err := toParent.Write(h.packed); err != nil {
		h.exit(0) // the test needs no more
	}
}

// close implements source.
func (h *hub) close() {
	for _, c := range h.order {
		if h.kernel.options.Cover {
			c.commands = nil
			_ = c.retire(h.now) // it may have failed before
		}
		c.kill()
	}
	h.order = nil
}

// exit ends this process, after its children.
func (h *hub) exit(code int) {
	h.close()
	h.kernel.writeCoverage(0)
	syscall.Exit(code)
}

// enterRun prepares this process for a run, and reads what the test has written about it.
func enterRun() (o options, r lab.Replay, err error) {
	os.Clearenv()
	setEnvironment(environment)
	const whenParentDies = 1
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, whenParentDies, uintptr(syscall.SIGKILL), 0) // it may be stuck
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
