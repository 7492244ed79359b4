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

// profile describes the workload and the kinds of fault in a run. The seed determines the details.
type profile struct {
	name   string
	seeds  int
	faults func(r *rand.Rand, servers int) sim.Schedule

	longest  int   // maximum size of an ordinary message, in bytes
	huge     bool  // a few messages are close to the server's size limit
	diskSize int64 // zero means effectively unlimited
	losesLog bool  // S2 loses its log during the run (see lostLog)
	kafka    bool  // the clients are kafkaClients
	silences bool  // proxies silence the connections between the servers
}

var profiles = []profile{
	// This profile has no faults, because a crash requeues messages and would mask some bugs.
	{name: "calm", seeds: 2, longest: 40 << 10, faults: func(*rand.Rand, int) sim.Schedule { return nil }},
	{name: "crashes", seeds: 3, longest: 40 << 10, faults: randomFaults(crash, crash, crash, crashAll, crashAll, slowDisk)},
	{name: "network", seeds: 2, longest: 40 << 10, faults: randomFaults(partition, partition, isolate, pause, loss, slowCPU, crash)},
	{name: "disks", seeds: 2, longest: 200 << 10, diskSize: 16 << 20, faults: randomFaults(fullDisk, fullDisk, failedSync, slowDisk, crash, crashAll)},
	{name: "large", seeds: 1, longest: 500 << 10, huge: true, faults: randomFaults(slowCPU, slowDisk, slowLinks, crash)},
	{name: "lost-log", seeds: 2, longest: 1 << 10, losesLog: true, faults: lostLog},
	{name: "kafka", seeds: 4, kafka: true, faults: randomFaults(crash, crash, crashAll, partition, isolate, pause, loss, slowDisk, failedSync)},
	{name: "silence", seeds: 2, longest: 1 << 10, silences: true, faults: randomFaults(oneWay, oneWay, pause, crash)},
}

// TestServer runs one seed of each fault profile, alternating between Raft and Paxos.
func TestServer(t *testing.T) {
	testflags.OnlySlow(t)
	for i, profile := range profiles {
		testProfile(t, profile, broker.Protocols()[i%2], 1)
	}
}

// TestServerExhaustive runs all seeds of each fault profile with both protocols.
func TestServerExhaustive(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, profile := range profiles {
		for _, protocol := range broker.Protocols() {
			testProfile(t, profile, protocol, profile.seeds)
		}
	}
}

func testProfile(t *testing.T, profile profile, protocol string, seeds int) {
	if runtime.GOOS != "linux" {
		t.Skip("package programs needs Linux")
	}
	t.Run(profile.name+"/"+protocol, func(t *testing.T) {
		// Each run has a separate process, and therefore fresh copies of these variables.
		servers := &servers{profile: profile, protocol: protocol}
		clients := newClients(profile, servers.retire)
		step, check, machines := clients.step, clients.check, len(roles)
		if k := new(kafkaClients); profile.kafka {
			step, check, machines = k.step, k.check, len(kafkaRoles)
		}
		programs.Test(t, programs.Cluster{
			Main: servers.main, Step: step, Check: check,
			Clients: slices.Repeat([]lab.Load{{Sessions: 1, Think: 400 * time.Millisecond}}, machines),
			Faults:  profile.faults, Kills: 0.5, DiskSize: profile.diskSize,
			Settle: 2 * time.Second, Seeds: seeds, Date: runStart,
		})
	})
}

// now returns the time since the start of the run. It is accurate only on machines with no clock faults.
func now() time.Duration { return time.Since(runStart) }

var runStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Faults begin between these times.
const (
	firstFault = 2 * time.Second
	lastFault  = 10 * time.Second
)

// fault creates a fault that targets the given server, although it may affect others too.
type fault func(r *rand.Rand, s sim.Span, server sim.Target) sim.Fault

// randomFaults returns a generator of three to six random faults, which may overlap.
func randomFaults(kinds ...fault) func(*rand.Rand, int) sim.Schedule {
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

// isolate partitions a server for long enough that the other servers expire its gateway. Its
// clients can still reach it.
func isolate(_ *rand.Rand, s sim.Span, server sim.Target) sim.Fault {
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

// S2 loses its log the first time that it starts after this time.
const logLostAt = 8 * time.Second

// lostLog returns a schedule in which S2 loses its log while S3 is lagging. Both restart long
// before S1, which is the only server with all confirmed messages.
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
	return low + r.N(high-low).Truncate(time.Microsecond)
}
