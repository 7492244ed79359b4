package comparison

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/study"
	"quorumlab/internal/text/latency"
	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// bench is a cluster under load. It is measured after a warm-up, in which it elects a leader. An idle cluster
// takes little CPU time, so the clients start late and stop early.
type bench struct {
	servers  int
	world    sim.Config
	settings lab.Settings // only Reads and SnapshotEvery
	clients  []lab.Load
	reads    bool // clients read instead of write
	counts   bool // messages and syncs are counted
	faults   func(r *rand.Rand, servers int) sim.Schedule
	warm     time.Duration // length of the warm-up
	span     time.Duration // length of the measurement
	// start, if set, decides when the clients start. It is called before the run.
	start func(w *sim.World, clients func())
	// done, if set, ends the measurement early. It gets the number of answers so far.
	done func(responses int) bool
	// prepare, if set, is called with the world before the run.
	prepare func(w *sim.World)
	// causes, if set, records the run.
	causes *study.Recording
	// machine, if set, creates state machines that replace a writeSink.
	machine func() rsm.StateMachine
}

// dataCentre is the world of most aspects. A message takes about 1 ms, a disk sync about 1 ms,
// and handling a message takes 20 µs.
func dataCentre() sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.3)},
		CPU:     sim.CPU{PerMessage: sim.Constant(handlingTime)},
	}
}

const handlingTime = 20 * time.Microsecond

// constantWorld is a world with constant delays, so that latencies can be divided into steps.
func constantWorld(sync time.Duration) sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.Constant(delay)},
		Disk:    sim.DiskTiming{Sync: sim.Constant(sync)},
	}
}

// The constant delays of a message and of a disk sync in a still world.
const (
	delay    = 10 * time.Millisecond
	syncTime = time.Millisecond
)

const (
	// ramp is how long before the measurement the clients start. Even a thousand of them then
	// each have several answers.
	ramp = 60 * time.Millisecond
	// pollInterval is how often a bench asks whether it is done.
	pollInterval = 10 * time.Millisecond

	keys       = 16
	valueBytes = 100 // that clients write at a time
)

// closedLoops returns closed-loop sessions, spread over up to eight machines so that the clients are
// never the bottleneck.
func closedLoops(sessions int, think time.Duration) (loads []lab.Load) {
	machines := min(sessions, 8)
	for i := range machines {
		n := sessions / machines
		if i < sessions%machines {
			n++
		}
		loads = append(loads, lab.Load{Sessions: n, Think: think})
	}
	return loads
}

func (b bench) run(p lab.Protocol, seed uint64) (*observed, error) {
	o := &observed{counter: newCounter(b.servers, b.warm, b.warm+b.span), span: b.span}
	workload := lab.KeyValueWorkload(keys, false)
	operations := b.operations(&o.responses)
	workload.Client = func() lab.Operations { return operations }
	workload.Machine = func() rsm.StateMachine { return writeSink{} }
	if b.machine != nil {
		workload.Machine = b.machine
	}
	s := lab.Scenario{
		Servers: b.servers, World: b.world, Settings: b.settings, Workload: workload,
		Clients: append([]lab.Load{}, b.clients...), // nil would mean the default clients

		Duration: b.warm + b.span,
		Faults:   b.faults,
	}
	if s.Faults == nil {
		s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
	}
	r, err := lab.Measure(s, p, seed, func(w *sim.World) {
		b.limit(w, &o.responses)
		if b.counts {
			o.counter.observe(w)
		}
		if b.causes != nil {
			b.causes.Record(w, b.servers)
		}
		if b.prepare != nil {
			b.prepare(w)
		}
	})
	if err != nil {
		return nil, err
	}
	o.Result = r
	for _, op := range r.Operations {
		if op.Outcome == linearizability.OutcomeOK && op.Ended > b.warm && op.Ended <= b.warm+b.span {
			o.latencies = append(o.latencies, milliseconds(op.Latency()))
		}
	}
	slices.Sort(o.latencies)
	return o, nil
}

// limit starts the clients shortly before the measurement, and turns all machines off after it.
func (b bench) limit(w *sim.World, responses *int) {
	start := w.Begin(sim.Crash{Target: sim.Clients})
	if b.start != nil {
		b.start(w, start)
	} else {
		w.At(max(b.warm-ramp, 0), start)
	}
	end := b.warm + b.span
	var poll func()
	poll = func() {
		if w.Now() == end || b.done != nil && b.done(*responses) {
			w.Begin(sim.Crash{Target: sim.All + "+" + sim.Clients})
			return
		}
		w.At(min(w.Now()+pollInterval, end), poll)
	}
	w.At(b.warm, poll)
}

// operations returns what the clients do, and counts their answers. The commands are made once, because a
// client needs thousands.
func (b bench) operations(responses *int) lab.Operations {
	var all [keys]lab.Invocation
	for i := range all {
		key := "k" + strconv.Itoa(i)
		all[i] = lab.Invocation{Key: key, Command: rsm.Put(key, strings.Repeat(".", valueBytes))}
		if b.reads {
			all[i].Command, all[i].ReadOnly = rsm.Get(key), true
		}
		all[i].Output = func([]byte) (any, error) {
			*responses++
			return nil, nil
		}
	}
	return func(r *rand.Rand, _ int) lab.Invocation { return all[r.IntN(keys)] }
}

// writeSink is a state machine that stores nothing, which saves CPU time. The measurements are those
// of a key-value store: clients either write or read absent keys, so each answer is one byte, and no run
// is long enough for a snapshot.
type writeSink struct{}

var oneByte = []byte{0}

func (writeSink) Apply([]byte) []byte  { return oneByte }
func (writeSink) Read([]byte) []byte   { return oneByte }
func (writeSink) Snapshot() []byte     { return nil }
func (writeSink) Restore([]byte) error { return nil }

// observed is the result of a bench.
type observed struct {
	*lab.Result
	*counter
	span      time.Duration
	responses int       // to all clients
	latencies []float64 // of operations answered during the measurement, sorted, in milliseconds
}

var errNoResponses = errors.New("no operation was answered")

// commands is the number of answered commands.
func (o *observed) commands() float64 { return float64(len(o.latencies)) }

// quantile returns one of the latencies, or NaN if too few lie beyond it.
func (o *observed) quantile(q float64) float64 {
	if !latency.Enough(len(o.latencies), q) {
		return math.NaN()
	}
	return latency.Quantile(o.latencies, q)
}

// quantile is NaN for no numbers.
func quantile(sorted []float64, q float64) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	return latency.Quantile(sorted, q)
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// path returns the number of network delays and disk writes that a client waits for, one after
// the other. It runs commands one at a time in a still world, with and without disk delays.
func path(p lab.Protocol, seed uint64, b bench) (delays, writes float64, err error) {
	b.clients = closedLoops(1, 0)
	b.warm = time.Second
	b.span = time.Second
	var waits [2]float64
	for i, sync := range []time.Duration{0, syncTime} {
		b.world = constantWorld(sync)
		o, err := b.run(p, seed)
		if err != nil {
			return 0, 0, err
		}
		if len(o.latencies) == 0 {
			return 0, 0, errNoResponses
		}
		waits[i] = o.quantile(0.5)
	}
	return waits[0] / milliseconds(delay), (waits[1] - waits[0]) / milliseconds(syncTime), nil
}
