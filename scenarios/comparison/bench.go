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
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/latency"
	"quorumlab/lab"
	"quorumlab/raft"

	"quorumlab/linearizability"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// bench describes a benchmark run of a cluster under load. Measurement starts after a warm-up
// period, during which the cluster elects a leader. An idle cluster is cheap to simulate, so the
// clients run only shortly before and during the measurement.
type bench struct {
	servers  int
	world    sim.Config
	settings lab.Settings // only Reads and SnapshotEvery are used
	clients  []lab.Load
	reads    bool // whether clients read instead of write
	counts   bool // whether to count messages and disk syncs
	faults   func(r *rand.Rand, servers int) sim.Schedule
	warm     time.Duration // duration of the warm-up
	span     time.Duration // duration of the measurement
	// start, if not nil, is called before the run to schedule the start of the clients. It must
	// arrange for the clients function to be called.
	start func(w *sim.World, clients func())
	// done, if not nil, is polled with the number of responses received so far. The measurement
	// ends early if it returns true.
	done func(responses int) bool
	// prepare, if not nil, is called with the simulated world before the run starts.
	prepare func(w *sim.World)
	// causes, if not nil, records the run for critical path analysis.
	causes *study.Recording
	// machine, if not nil, creates the state machines. The default is writeSink.
	machine func() rsm.StateMachine
}

// dataCentre returns the simulator configuration that most built-in comparisons use. Messages and
// disk syncs take about 1 ms each, and handling a message takes 20 µs of CPU time.
func dataCentre() sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.3)},
		CPU:     sim.CPU{PerMessage: sim.Constant(handlingTime)},
	}
}

const handlingTime = 20 * time.Microsecond

// constantWorld returns a simulator configuration with constant delays, so that a latency can be
// expressed as a number of network delays and disk syncs.
func constantWorld(sync time.Duration) sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.Constant(delay)},
		Disk:    sim.DiskTiming{Sync: sim.Constant(sync)},
	}
}

// The message delay and disk sync time used with constantWorld.
const (
	delay    = 10 * time.Millisecond
	syncTime = time.Millisecond
)

const (
	// ramp is how long the clients run before the measurement starts. It is long enough for each
	// client to complete several operations, even if there are a thousand clients.
	ramp = 60 * time.Millisecond
	// pollInterval is the interval between calls to bench.done.
	pollInterval = 10 * time.Millisecond

	keys       = 16
	valueBytes = 100 // size of each value that clients write
)

// closedLoops returns workloads for the given number of closed-loop sessions. It spreads the
// sessions over up to eight machines, so that the clients are never the bottleneck.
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

func (b bench) run(p lab.Protocol, at trial) (*observed, error) {
	if at.plain {
		var err error
		if b.settings, err = withoutAdditions(b.settings); err != nil {
			return nil, err
		}
	}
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
		Clients: append([]lab.Load{}, b.clients...), // a nil slice would select the default clients

		Duration: b.warm + b.span,
		Faults:   b.faults,
	}
	if s.Faults == nil {
		s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
	}
	if b.settings.SnapshotEvery > 0 {
		// The state is tiny. This goal selects small chunks, so that the benchmark still measures a
		// transfer that takes multiple messages.
		s.Promises = map[string][]string{lab.Raft.Name: {string(raft.MarkSnapshotInstalled)}}
	}
	if at.onRun != nil {
		at.onRun(lab.Scenario{Servers: s.Servers, World: s.World, Settings: s.Settings})
	}
	r, err := lab.Measure(s, p, at.seed, func(w *sim.World) {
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
			o.latencies = append(o.latencies, digits.Milliseconds(op.Latency()))
		}
	}
	slices.Sort(o.latencies)
	return o, nil
}

// limit starts the clients shortly before the measurement, and shuts down all machines when the
// measurement ends.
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

// operations returns a generator of client operations, which increments *responses for each
// response. The commands are built once and reused, because each client issues thousands.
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

// writeSink is a state machine that stores nothing, to save CPU time. It produces the same
// measurements as a real key-value store, because clients only write or read missing keys, so that
// every response is one byte long, and because no run lasts long enough to trigger a snapshot.
type writeSink struct{}

var oneByte = []byte{0}

func (writeSink) Apply([]byte) []byte  { return oneByte }
func (writeSink) Read([]byte) []byte   { return oneByte }
func (writeSink) Snapshot() []byte     { return nil }
func (writeSink) Restore([]byte) error { return nil }

// observed holds the results of one benchmark run.
type observed struct {
	Result *lab.Result
	*counter
	span      time.Duration
	responses int // total number of responses received by clients
	// latencies holds the latencies of the operations that completed during the measurement, in
	// milliseconds and in ascending order.
	latencies []float64
}

var errNoResponses = errors.New("no operation completed")

// commands returns the number of commands that completed during the measurement.
func (o *observed) commands() float64 { return float64(len(o.latencies)) }

// quantile returns the q-quantile of the latencies, or NaN if there are too few samples to estimate
// it.
func (o *observed) quantile(q float64) float64 {
	if !latency.Enough(len(o.latencies), q) {
		return math.NaN()
	}
	return latency.Quantile(o.latencies, q)
}

// quantile returns the q-quantile of a sorted slice, or NaN if the slice is empty.
func quantile(sorted []float64, q float64) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	return latency.Quantile(sorted, q)
}

// path returns the number of sequential network delays and disk writes on a command's critical
// path. It runs one command at a time with constant delays, first without and then with a disk
// delay, and derives both numbers from the two median latencies.
func path(p lab.Protocol, at trial, b bench) (delays, writes float64, err error) {
	b.clients = closedLoops(1, 0)
	b.warm = time.Second
	b.span = time.Second
	var waits [2]float64
	for i, sync := range []time.Duration{0, syncTime} {
		b.world = constantWorld(sync)
		o, err := b.run(p, at)
		if err != nil {
			return 0, 0, err
		}
		if len(o.latencies) == 0 {
			return 0, 0, errNoResponses
		}
		waits[i] = o.quantile(0.5)
	}
	return waits[0] / digits.Milliseconds(delay), (waits[1] - waits[0]) / digits.Milliseconds(syncTime), nil
}
