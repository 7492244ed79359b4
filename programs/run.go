package programs

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// run connects the programs of a run with its world. It implements lab.Programs and sim.Driver.
//
// The world's queue is in control. Before each event, the programs run up to its time. As soon as
// one of them does something, they stop, and the world goes on from there. What they send becomes
// messages between the machines of the world. Each machine repeats lost messages like TCP (host.go,
// stream.go), so programs see loss as delay.
//
// The run happens twice: once in the process of the programs, where the world is only a step away,
// and at the same time in the test, which repeats what the programs did and checks the run. This
// is many times faster than asking another process at each event. Package lab needs to know nothing
// about processes: it can observe, shrink and draw runs of programs like any others.
type run struct {
	world    *sim.World
	source   source
	commands []record // for the programs, at the present moment

	seed            uint64
	kills           float64                // the share of crashes that end only the program
	incarnations    []*host                // by their number, from 1
	orphanedConns   map[node.ID]*endpoints // the connections of ended programs whose machines still have power
	current         map[node.ID]int32
	ids             []node.ID             // of the machines, in the order of their first boot
	known           map[node.ID]condition // that the programs know
	wiped           map[node.ID]bool      // since the last boot
	exits           map[node.ID]string    // how the program last ended by itself
	lastCrashPoints map[node.ID]string    // when and where a crash point last struck
	loops           exitLoops
	boots           []time.Duration // by life, as machines
	triggered       bool            // some crash point has
	held            bool            // the programs wait for crash points that begin with the run
	servers         int
	clients         int

	failedAttempts []failedAttempt
	trial          *trial // only in the first run of a test

	cluster Cluster
	verdict
}

// source knows what the programs do: they themselves, or a recording.
type source interface {
	// advance returns what the programs do next, if it is not after until.
	advance(turn uint64, now, until time.Duration, commands []record) (batch, error)
	close()
}

func newRun(w *sim.World, s source, f lab.Replay, c Cluster, first bool) *run {
	r := &run{
		seed: f.Seed, kills: c.Kills, orphanedConns: make(map[node.ID]*endpoints),
		world: w, source: s, incarnations: []*host{nil}, current: make(map[node.ID]int32),
		known: make(map[node.ID]condition), wiped: make(map[node.ID]bool),
		exits: make(map[node.ID]string), lastCrashPoints: make(map[node.ID]string), servers: f.Servers, clients: len(f.Clients),
	}
	r.cluster, r.loops = c, newExitLoops(f.Schedule, c)
	r.held = !c.randomized.faults && slices.ContainsFunc(f.Schedule, func(f sim.Fault) bool {
		start, _ := f.Window()
		return start == 0 && sim.TraitsOf(f).OnlyPrograms
	})
	if first {
		r.trial = &trial{begun: make(map[string]bool), succeeded: make(map[string]bool)}
	}
	r.keepLogs()
	w.Drive(r)
	w.Observe(sim.ObserverFunc(r.ended), sim.Crashed, sim.Exited)
	w.Observe(sim.ObserverFunc(r.replyForEnded), sim.Dropped)
	return r
}

// Server implements lab.Programs.
func (r *run) Server(env node.Env) node.Handler { return newHost(env, r) }

// Client implements lab.Programs.
func (r *run) Client(env node.Env, inner node.Factory) node.Handler {
	return newClient(newHost(env, r), inner)
}

// Down implements lab.Programs.
func (r *run) Down(id node.ID) string {
	if how := r.exits[id]; how != "" {
		return "down, " + how
	}
	return "down"
}

// Close implements lab.Programs.
func (r *run) Close() { r.source.close() }

// exists reports whether there is such a machine.
func (r *run) exists(id node.ID) bool {
	if id < firstClient {
		return int(id) <= r.servers
	}
	return int(id) < firstClient+r.clients
}

// begin numbers the life that begins with a boot.
func (r *run) begin(h *host) int32 {
	id := h.env.ID()
	if r.current[id] == 0 {
		r.ids = append(r.ids, id)
	}
	r.incarnations, r.machines = append(r.incarnations, h), append(r.machines, id)
	r.boots = append(r.boots, r.world.Now())
	r.current[id] = int32(len(r.incarnations) - 1)
	delete(r.known, id)
	delete(r.orphanedConns, id)
	return r.current[id]
}

// Advance implements sim.Driver.
func (r *run) Advance(turn uint64, until time.Duration) (node.ID, error) {
	if r.failure != nil {
		return r.culprit, r.failure
	}
	r.held = r.held && until == 0
	if r.held {
		return 0, nil
	}
	r.conditions()
	d, err := r.source.advance(turn, r.world.Now(), until, r.commands)
	r.commands = r.commands[:0]
	var c *earlyExit
	var other *difference
	switch {
	case errors.As(err, &other):
		return 1, &node.Violation{Invariant: lab.Determinism, Detail: other.describe(r.machineOf, r.name)}
	case errors.As(err, &c) && int(c.incarnation) >= len(r.incarnations):
		return 0, nil // the process is ahead, and the machine that panics has yet to boot
	case errors.As(err, &c) && c.incarnation != 0:
		return r.machineOf(c.incarnation), &node.Violation{Invariant: "panic", Detail: strings.TrimPrefix(c.text, "panic: ")}
	case err != nil:
		return 1, &node.Violation{Invariant: "Programs Run", Detail: err.Error()}
	}
	if len(d.All) > 0 {
		r.world.At(d.At, func() { r.dispatch(d.All) })
	}
	return 0, nil
}

// dispatch passes on what programs did.
func (r *run) dispatch(all []record) {
	for _, one := range all {
		if h := r.incarnations[one.Life]; !r.handleCheck(one) && h != nil {
			h.handle(one)
		}
	}
}

// condition is what faults do to a machine, as far as its program notices.
type condition struct {
	paused bool
	disk   sim.DiskState
	ahead  time.Duration
	drift  float64
}

// conditions tells programs when the condition of their machine changes.
func (r *run) conditions() {
	for _, id := range r.ids {
		incarnation := r.current[id]
		disk := r.world.DiskState(id)
		r.wiped[id] = r.wiped[id] || disk.Wiped
		if r.incarnations[incarnation] == nil {
			continue
		}
		r.incarnations[incarnation].armTraps()
		before, known := r.known[id]
		now := condition{r.world.Paused(id), disk, r.world.ClockError(id), r.world.ClockDrift(id)}
		if known && now == before {
			continue
		}
		notify := func(k kind, number int64) {
			r.commands = append(r.commands, record{Kind: k, Life: incarnation, Number: number})
		}
		switch {
		case now.paused && !before.paused:
			notify(pause, 0)
		case !now.paused && before.paused:
			notify(resume, 0)
		}
		if now.disk != before.disk {
			r.commands = append(r.commands, record{Kind: diskState, Life: incarnation, Disk: now.disk})
		}
		if now.ahead != before.ahead || now.drift != before.drift {
			r.commands = append(r.commands, record{Kind: clock, Life: incarnation, Number: int64(now.ahead), ID: math.Float64bits(now.drift)})
		}
		r.known[id] = now
	}
}
