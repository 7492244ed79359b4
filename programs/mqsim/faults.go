package mqsim

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/simulation/draws"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// Faults is a bit set of fault kinds, such as Disconnects | Kills.
type Faults uint

const (
	// Disconnects resets a program's connections between two calls, sometimes again while the
	// program is reconnecting.
	Disconnects Faults = 1 << iota
	// Partitions partitions a program from the broker, pauses a program, or partitions one of the
	// broker's servers from the others.
	Partitions
	// BrokerCrashes crashes one of the broker's servers, or all of them.
	BrokerCrashes
	// Kills kills a program between two calls, or restarts it with SIGTERM.
	Kills
	// PowerFailures crashes a program's machine, which loses any data that has not been synced.
	PowerFailures
	// Cancellations makes the broker cancel all AMQP consumers when a single server crashes, as
	// RabbitMQ does when the node that hosts a classic queue fails. It requires BrokerCrashes.
	Cancellations
	// RefusedPublishes makes the broker reject published messages for a short time. The broker
	// responds with basic.nack in AMQP, an error code in MQTT 5, and NOT_ENOUGH_REPLICAS in Kafka.
	// In MQTT 3 it closes the connection.
	RefusedPublishes
	// BlockedPublishers makes the broker block publishers temporarily, as if it were low on memory.
	BlockedPublishers
	// LateConfirms delays AMQP publisher confirms for messages that the broker has already stored.
	LateConfirms
	// ClosedChannels closes the channels of AMQP consumers that use manual acknowledgements, but
	// leaves their connections open. RabbitMQ does this when an acknowledgement times out.
	ClosedChannels

	allFaults = 1<<iota - 1
)

func (f Faults) has(kind Faults) bool { return f&kind != 0 }

// killFraction returns the fraction of scheduled program crashes that kill only the process instead
// of cutting the power, and so lose no data.
func (f Faults) killFraction() float64 {
	if f.has(PowerFailures) {
		return 0.5
	}
	return 1
}

// faultProfiles lists the sets of fault kinds that successive seeds cycle through. Omitting some
// kinds finds more bugs (Groce et al., "Swarm Testing", ISSTA 2012): for example, a crash would
// restart a hung program and hide its bug. The number of profiles is odd so that each profile gets
// both odd and even seeds, which schedule goroutines differently.
var faultProfiles = []Faults{
	allFaults,
	Disconnects,
	Kills | PowerFailures,
	Disconnects | Partitions | BrokerCrashes | RefusedPublishes | BlockedPublishers | LateConfirms | ClosedChannels,
	Kills | PowerFailures | Disconnects,
}

// ofSeed returns the fault kinds to inject for a seed. Each seed enables only one of the subsets in
// faultProfiles, so the result is the kinds in both f and that subset, or all of f if they have
// none in common.
func (f Faults) ofSeed(seed uint64) Faults {
	profile := faultProfiles[seed%uint64(len(faultProfiles))]
	if profile&f == 0 {
		return f
	}
	return profile & f
}

// generateScenario returns a scenario with the faults, requests and latencies for a seed.
func (r *run) generateScenario(base lab.Scenario, seed uint64) lab.Scenario {
	g := newGenerator(seed, r.Faults.ofSeed(seed), r.hosts, r.Startup)
	s := base
	s.World = g.randomSpeeds()
	g.addProgramFaults()
	g.addSlowDisks()
	g.addBrokerFaults()
	g.addFinalFailover()
	g.addBrokerActions()
	g.addLoad()

	// The base scenario's only faults are the rolling upgrades requested by Program.UpgradeTo.
	// Delay them until after Startup.
	for _, upgrade := range base.Faults(g.Rand, base.Servers) {
		at, _ := upgrade.Window()
		traits := sim.TraitsOf(upgrade)
		g.add(sim.Action{Instant: sim.At(r.Startup + at), Target: traits.Doer, Do: traits.Does})
	}
	s.Clients = []lab.Load{{Calls: g.calls()}}
	s.Duration = g.end
	return s.WithFaults(g.faults)
}

// generator generates the faults and requests for a run. It takes all its random numbers from a
// single stream, so adding, removing or reordering a random choice changes the run for every seed.
type generator struct {
	*rand.Rand
	kinds    Faults
	brokers  []node.ID
	programs []sim.Target
	start    time.Duration // time at which faults and requests begin

	now      time.Duration // start time of the next fault
	end      time.Duration // time at which requests stop
	faults   sim.Schedule
	requests []time.Duration // request times, unsorted
}

func newGenerator(seed uint64, kinds Faults, hosts []string, start time.Duration) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), kinds: kinds, start: start, end: start + 3*time.Second}
	for i, host := range hosts {
		if isBroker(host) {
			g.brokers = append(g.brokers, serverID(i))
		} else {
			g.programs = append(g.programs, sim.Machine(serverID(i)))
		}
	}
	return g
}

// oneIn returns true with probability 1/n.
func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// upTo returns a random duration from 1 ms up to limit, in whole milliseconds.
func (g *generator) upTo(limit time.Duration) time.Duration {
	return ms + g.N(limit).Truncate(ms)
}

// nextSpan returns a span of the given length that starts at g.now, and advances g.now to its end.
func (g *generator) nextSpan(length time.Duration) sim.Span {
	span := sim.Between(g.now, g.now+length)
	g.now += length
	return span
}

// nextOutage returns the time span of an outage that starts at g.now, and advances g.now to its
// end. The random length is either short, or long enough for connections and sessions to time out.
func (g *generator) nextOutage() sim.Span {
	length := draws.Pick(g.Rand,
		g.upTo(500*ms),
		g.upTo(3*time.Second),
		g.upTo(3*time.Second),
		11*time.Second+g.upTo(4*time.Second),
	)
	return g.nextSpan(length)
}

func (g *generator) add(f sim.Fault) { g.faults = append(g.faults, f) }

// addRequests adds a request at each of the given offsets from g.now.
func (g *generator) addRequests(delays ...time.Duration) {
	for _, delay := range delays {
		g.requests = append(g.requests, g.now+delay)
	}
}

// randomSpeeds chooses the network latency and disk sync time. Their ratio decides the outcome of
// races, such as the race between a consumer's sync and its acknowledgement.
func (g *generator) randomSpeeds() sim.Config {
	latency := draws.Pick(g.Rand, ms/5, ms, ms, 5*ms)
	sync := draws.Pick(g.Rand, ms/5, ms, 5*ms, 10*ms)
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(latency, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(sync, 0.5)},
	}
}

// addSlowDisks slows down the disks of some programs for the whole run, so that the next message
// arrives while they are still processing the previous message.
func (g *generator) addSlowDisks() {
	for _, program := range g.programs {
		if g.oneIn(4) {
			g.add(sim.SlowDisk{Span: sim.Between(g.start, g.end), Target: program, Factor: draws.Pick(g.Rand, 3.0, 10)})
		}
	}
}

// addBrokerFaults spreads broker faults over the period in which the programs' faults occur.
func (g *generator) addBrokerFaults() {
	g.now = g.start + g.upTo(g.end-g.start)
	for g.now < g.end {
		g.addBrokerFault()
		g.now += g.upTo(10 * time.Second)
	}
}

// addBrokerFault adds a broker partition or crash, if the run's fault kinds allow it.
func (g *generator) addBrokerFault() {
	one := sim.Machine(draws.Pick(g.Rand, g.brokers...))
	all := sim.Machines(g.brokers...)
	switch {
	case g.kinds.has(Partitions) && g.oneIn(4):
		span := g.nextOutage()
		g.add(sim.Partition{Span: span, Side: one, Other: all})
	case g.kinds.has(BrokerCrashes):
		span := g.nextOutage()
		g.add(sim.Crash{Span: span, Target: draws.Pick(g.Rand, one, all)})
	}
}

// addFinalFailover crashes one of the broker's servers after the other faults. If a program cannot
// survive a failover, there is then no later restart of the program to hide the bug.
func (g *generator) addFinalFailover() {
	if !g.kinds.has(BrokerCrashes) {
		return
	}
	g.now = g.end + 2*time.Second
	g.end = g.now + time.Second
	g.addRequests(-ms, 0)
	span := g.nextSpan(500 * ms)
	g.add(sim.Crash{Span: span, Target: sim.Machine(draws.Pick(g.Rand, g.brokers...))})
}

// addLoad adds requests throughout the run, either singly or in bursts that build up a backlog.
func (g *generator) addLoad() {
	maxBurst := draws.Pick(g.Rand, 1, 1, 3, 6)
	maxPause := time.Duration(1+maxBurst) * 500 * ms // keeps the mean request rate independent of the burst size
	for at := g.start + g.upTo(100*ms); at < g.end; at += g.upTo(maxPause) {
		burst := 1 + g.IntN(maxBurst)
		for range burst {
			g.requests = append(g.requests, at)
		}
	}
}

// calls returns all requests in chronological order.
func (g *generator) calls() []lab.Call {
	var calls []lab.Call
	for i, at := range slices.Sorted(slices.Values(g.requests)) {
		calls = append(calls, lab.Call{At: at, Number: i + 1})
	}
	return calls
}
