package servertest

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq/broker"
	"quorumlab/node"
	"quorumlab/programs"
	"quorumlab/sim"
)

// theme is a kind of run. The seed draws the rest.
type theme struct {
	name   string
	seeds  int
	faults func(r *rand.Rand, servers int) sim.Schedule

	longest  int   // usual message, in bytes
	huge     bool  // a few messages are nearly as long as the server allows
	diskSize int64 // zero is plenty
	losesLog bool  // see lostLog
	kafka    bool  // the clients are kafkaClients
	silences bool  // proxies silence the connections between the servers
}

var themes = []theme{
	// Faults would hide some bugs, because the messages of a dead server's clients return to their queues.
	{name: "calm", seeds: 2, longest: 40 << 10, faults: func(*rand.Rand, int) sim.Schedule { return nil }},
	{name: "crashes", seeds: 3, longest: 40 << 10, faults: drawFrom(crash, crash, crash, crashAll, crashAll, slowDisk)},
	{name: "network", seeds: 2, longest: 40 << 10, faults: drawFrom(partition, partition, cutOff, pause, loss, slowCPU, crash)},
	{name: "disks", seeds: 2, longest: 200 << 10, diskSize: 16 << 20, faults: drawFrom(fullDisk, fullDisk, failedSync, slowDisk, crash, crashAll)},
	{name: "large", seeds: 1, longest: 500 << 10, huge: true, faults: drawFrom(slowCPU, slowDisk, slowLinks, crash)},
	{name: "lost-log", seeds: 2, longest: 1 << 10, losesLog: true, faults: lostLog},
	{name: "kafka", seeds: 4, kafka: true, faults: drawFrom(crash, crash, crashAll, partition, cutOff, pause, loss, slowDisk, failedSync)},
	{name: "silence", seeds: 2, longest: 1 << 10, silences: true, faults: drawFrom(oneWay, oneWay, pause, crash)},
}

// TestServer runs one seed of each theme. The protocols take turns.
func TestServer(t *testing.T) {
	testflags.OnlySlow(t)
	for i, theme := range themes {
		testTheme(t, theme, broker.Protocols()[i%2], 1)
	}
}

// TestServerExhaustive runs all seeds of each theme with both protocols.
func TestServerExhaustive(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, theme := range themes {
		for _, protocol := range broker.Protocols() {
			testTheme(t, theme, protocol, theme.seeds)
		}
	}
}

func testTheme(t *testing.T, theme theme, protocol string, seeds int) {
	if runtime.GOOS != "linux" {
		t.Skip("package programs needs Linux")
	}
	t.Run(theme.name+"/"+protocol, func(t *testing.T) {
		// Each run has a process of its own, so it gets new copies of these.
		servers := &servers{theme: theme, protocol: protocol}
		clients := newClients(theme, servers.retire)
		step, check, machines := clients.step, clients.check, len(roles)
		if k := new(kafkaClients); theme.kafka {
			step, check, machines = k.step, k.check, len(kafkaRoles)
		}
		programs.Test(t, programs.Cluster{
			Main: servers.main, Step: step, Check: check,
			Clients: slices.Repeat([]lab.Load{{Sessions: 1, Think: 400 * time.Millisecond}}, machines),
			Faults:  theme.faults, Kills: 0.5, DiskSize: theme.diskSize,
			Settle: 2 * time.Second, Seeds: seeds, Date: runStart,
		})
	})
}

// now returns the time of the run, on a machine whose clock no fault changes.
func now() time.Duration { return time.Since(runStart) }

var runStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Faults begin between these times.
const (
	firstFault = 2 * time.Second
	lastFault  = 10 * time.Second
)

// fault makes a fault of one server, which may affect more.
type fault func(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault

// drawFrom draws three to six faults, which may overlap.
func drawFrom(kinds ...fault) func(*rand.Rand, int) sim.Schedule {
	return func(r *rand.Rand, servers int) (all sim.Schedule) {
		for range 3 + r.IntN(4) {
			start, server := between(r, firstFault, lastFault), sim.Target(sim.Name(node.ID(1+r.IntN(servers))))
			if r.IntN(3) == 0 {
				server = sim.Leader
			}
			span := sim.Between(start, start+between(r, 50*time.Millisecond, 3*time.Second))
			all = append(all, pick(r, kinds...)(r, span, server))
		}
		return all
	}
}

func crash(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.Crash{Span: s, Target: server}
}

func crashAll(r *rand.Rand, s sim.Span, _ sim.Target) sim.Fault { return crash(r, s, sim.All) }

func pause(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.Pause{Span: s, Target: server}
}

func partition(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.Partition{Span: s, Side: server, Other: pick[sim.Target](r, "", "all+clients")}
}

// cutOff lasts until the others have given up the server. Its clients still reach it.
func cutOff(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	s.End += sim.Duration(10 * time.Second)
	return sim.Partition{Span: s, Side: server}
}

// oneWay blocks a server's incoming or outgoing traffic, often for longer than the failure
// detectors need.
func oneWay(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	s.End += sim.Duration(pick(r, 0, 5*time.Second))
	return sim.Partition{Span: s, Side: server, Direction: pick(r, sim.Inward, sim.Outward)}
}

func loss(_ *rand.Rand, s sim.Span, _ sim.Target) sim.Fault {
	return sim.Disturbance{Span: s, Loss: 0.05, Reordering: 0.1}
}

func slowLinks(_ *rand.Rand, s sim.Span, _ sim.Target) sim.Fault {
	return sim.Bandwidth{Span: s, BytesPerSecond: 8 << 20}
}

func slowCPU(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.SlowCPU{Span: s, Target: server, PerMessage: sim.Exponential(5 * time.Millisecond)}
}

func slowDisk(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.SlowDisk{Span: s, Target: pick(r, server, sim.All), Factor: pick(r, 10.0, 100)}
}

func fullDisk(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.FullDisk{Span: s, Target: pick(r, server, sim.All)}
}

func failedSync(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
	return sim.FailedSync{Span: s, Target: server}
}

// S2 loses its log before the first start after this time.
const logLostAt = 8 * time.Second

// lostLog lets S2 lose its log while S3 is behind. These two start long before S1, which alone has all
// confirmed messages.
func lostLog(r *rand.Rand, _ int) sim.Schedule {
	down := between(r, logLostAt-time.Second, logLostAt)
	return sim.Schedule{
		sim.Crash{Span: sim.Between(between(r, firstFault, 2*firstFault), logLostAt+between(r, 0, time.Second)), Target: "S3"},
		sim.Crash{Span: sim.Between(down, logLostAt+between(r, 0, time.Second)), Target: "S2"},
		sim.Crash{Span: sim.Between(down, logLostAt+4*time.Second), Target: "S1"},
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low))).Truncate(time.Microsecond)
}
