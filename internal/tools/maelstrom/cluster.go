package maelstrom

import (
	"cmp"
	"context"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"
	"time"

	"quorumlab/internal/tools/maelstrom/process"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// cluster connects the node processes of one run to the simulator. It implements [lab.Programs].
type cluster struct {
	*Options
	directory
	ctx       context.Context
	world     *sim.World
	runner    process.Runner
	processes []process.Process // one per node; nil while the node is down
	boots     uint64
	delivered int
	started   time.Duration   // when the last node completed its setup
	failure   *node.Violation // node failure that ends the run, if any
	progress  *progress

	records   bool
	recording []recordedStep
	printed   hash.Hash64 // hash of all standard output, with the node and time of each write
	bytes     int         // total number of bytes printed by all nodes
	traffic   traffic
}

// directory maps Maelstrom names, such as n1 and c2, to simulated machines.
type directory struct {
	names   []string // node names; a shrunk run may have fewer nodes than the options specify
	clients int
}

func (d directory) isNode(id node.ID) bool   { return int(id) <= len(d.names) }
func (d directory) isClient(id node.ID) bool { return !d.isNode(id) && id != d.services() }
func (d directory) services() node.ID        { return workload.ClientID(d.clients + 1) }

// machine returns the ID of the machine with the given name, or zero if there is none.
func (d directory) machine(name string) node.ID {
	if n, is := clientNumber(name); is && n >= 1 && n <= d.clients {
		return workload.ClientID(n)
	} else if slices.Contains(serviceNames, name) {
		return d.services()
	}
	return node.ID(slices.Index(d.names, name) + 1)
}

// recordedStep records the output of one step of a node's process.
type recordedStep struct {
	node int // index of the node
	at   time.Duration
	process.Step
}

// hop is the message latency when --latency is not set. It approximates Maelstrom's own overhead.
const hop = 250 * time.Microsecond

func newCluster(ctx context.Context, o *Options, w *sim.World, r lab.Replay, runner process.Runner) *cluster {
	c := &cluster{
		Options: o, ctx: ctx, world: w, runner: runner, directory: directory{o.Nodes[:r.Servers], len(r.Clients)},
		processes: make([]process.Process, r.Servers), printed: fnv.New64a(), progress: new(progress),
	}
	latency := map[string]sim.Distribution{
		"constant": sim.Constant(o.latency()), "uniform": sim.Uniform(0, 2*o.latency()), "exponential": sim.Exponential(o.latency()),
	}[o.LatencyDist]
	// As in Maelstrom, clients are co-located with their nodes, and faults affect only the links
	// between nodes.
	w.Wire(func(from, to node.ID) (wiring sim.Wiring) {
		wiring.Reliable = !c.isNode(from) || !c.isNode(to)
		if o.Latency > 0 && !c.isClient(from) && !c.isClient(to) {
			wiring.Latency = &latency
		}
		return wiring
	})
	if slices.ContainsFunc(r.Schedule, func(f sim.Fault) bool { _, end := f.Window(); return end == 0 || end > r.Duration }) {
		// Heal all faults before the final reads, which even correct nodes would otherwise fail.
		w.At(r.Duration, func() { w.Begin(sim.Heal{Instant: sim.At(r.Duration), Target: sim.All}) })
	}
	w.Observe(sim.ObserverFunc(func(e *sim.Event) { c.kill(e.Machine) }), sim.Crashed)
	w.Observe(sim.ObserverFunc(c.observe), sim.Sent, sim.Delivered, sim.Dropped)
	return c
}

func (c *cluster) Server(env node.Env) node.Handler {
	return &nodeHandler{cluster: c, env: env, index: int(env.ID()) - 1, name: c.names[env.ID()-1]}
}

func (c *cluster) Client(env node.Env, inner node.Factory) node.Handler {
	h := inner(env).(*client)
	h.cluster = c
	return h
}

// isStarting reports whether any node has not yet completed its setup.
func (c *cluster) isStarting() bool {
	return c.anyNode(func(n *nodeHandler) bool { return len(n.setup) > 0 })
}

// anyNode reports whether any running node satisfies a condition.
func (c *cluster) anyNode(condition func(*nodeHandler) bool) bool {
	for i := range c.names {
		if n, is := c.world.Handler(node.ID(i + 1)).(*nodeHandler); is && condition(n) {
			return true
		}
	}
	return false
}

func (c *cluster) Down(node.ID) string { return "down" }

func (c *cluster) Close() {
	for i := range c.names {
		c.kill(node.ID(i + 1))
	}
	if c.runner != nil {
		c.runner.Close()
		c.runner = nil
	}
}

func (c *cluster) kill(id node.ID) {
	if c.isNode(id) && c.processes[id-1] != nil {
		c.processes[id-1].Close()
		c.processes[id-1] = nil
	}
}

// maxPrinted limits the total output of a run, in bytes, to bound memory use.
const maxPrinted = 1 << 30

// step passes input to a node's process, runs the process until it blocks, and records its output.
func (c *cluster) step(index int, input []byte) process.Step {
	now := c.world.Now()
	c.progress.now.Store(int64(now))
	s := c.processes[index].Step(now, input)
	if len(s.Stdout) > 0 {
		fmt.Fprint(c.printed, index, int64(now))
		c.printed.Write(s.Stdout)
	}
	c.bytes += len(s.Stdout) + len(s.Stderr)
	if c.bytes > maxPrinted {
		s.Err = cmp.Or(s.Err, fmt.Errorf("and the other nodes printed more than %d MiB in total; reduce their output, or lower --rate or --time-limit", maxPrinted>>20))
	}
	s.Err = cmp.Or(c.ctx.Err(), s.Err)
	if c.records {
		c.recording = append(c.recording, recordedStep{index, now, s})
	}
	return s
}

// stderrOf returns everything that the named node wrote to standard error before the given time.
func (c *cluster) stderrOf(name string, before time.Duration) (log []byte) {
	for _, s := range c.recording {
		if c.names[s.node] == name && s.at < before {
			log = append(log, s.Stderr...)
		}
	}
	return log
}

// wasSpinning reports whether the named node busy-waited from the given start time until the end
// time.
func (c *cluster) wasSpinning(name string, start, end time.Duration) bool {
	spinning := false
	for _, s := range c.recording {
		if c.names[s.node] != name || s.at < start || s.at >= end {
			continue
		}
		if !s.Spinning {
			return false
		}
		spinning = true
	}
	return spinning
}

// playback is a process.Runner that replays the steps recorded in an earlier run. This works
// because the simulator is deterministic, and so requests the same steps in the same order.
type playback struct{ recording []recordedStep }

func (p *playback) Start(uint64) process.Process { return p }
func (p *playback) Close()                       {}

func (p *playback) Step(time.Duration, []byte) process.Step {
	s := p.recording[0].Step
	p.recording = p.recording[1:]
	return s
}

// difference describes the first output that differs between two runs of the same seed. It returns
// "" if the runs are identical.
func (c *cluster) difference(other *cluster) string {
	printed := func(recording []recordedStep) []recordedStep {
		return slices.DeleteFunc(slices.Clone(recording), func(s recordedStep) bool { return len(s.Stdout) == 0 })
	}
	describe := func(steps []recordedStep) string {
		if len(steps) == 0 {
			return "nothing more was printed"
		}
		return fmt.Sprintf("at %v, %s printed %s", steps[0].at, c.names[steps[0].node], excerpt(steps[0].Stdout[:len(steps[0].Stdout)-1], 300))
	}
	a, b := printed(c.recording), printed(other.recording)
	for len(a) > 0 && len(b) > 0 && a[0].node == b[0].node && a[0].at == b[0].at && slices.Equal(a[0].Stdout, b[0].Stdout) {
		a, b = a[1:], b[1:]
	}
	if len(a)+len(b) == 0 {
		return ""
	}
	return fmt.Sprintf("  first run:  %s\n  second run: %s", describe(a), describe(b))
}
