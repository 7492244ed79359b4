package mqsim

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// Faults is a set of kinds of faults, such as Disconnects | Kills.
type Faults uint

const (
	// Disconnects break a program's connections between two calls, perhaps again while it reconnects.
	Disconnects Faults = 1 << iota
	// Partitions cut a program off from the broker or pause it, or cut off a server of the broker.
	Partitions
	// BrokerCrashes crash one server of the broker, or all.
	BrokerCrashes
	// Kills end a program between two calls, or with SIGTERM.
	Kills
	// PowerFailures end a program too, and it loses data that it has not synced.
	PowerFailures
	// Cancellations add to BrokerCrashes: if a single server crashes, the others cancel all AMQP consumers.
	// RabbitMQ does that if the node of a classic queue fails.
	Cancellations
	// RefusedPublishes make the broker refuse messages for a moment. AMQP sends basic.nack, MQTT 5 an error
	// code, and Kafka NOT_ENOUGH_REPLICAS. MQTT 3 closes the connection.
	RefusedPublishes
	// BlockedPublishers have to wait for a while, as if the broker were short of memory.
	BlockedPublishers
	// LateConfirms make AMQP publishers wait for the confirms of messages that the broker has stored.
	LateConfirms
	// ClosedChannels end the channels of the AMQP consumers that acknowledge, but not their connections.
	// RabbitMQ does that if an acknowledgement takes too long.
	ClosedChannels

	allFaults = 1<<iota - 1
)

func (f Faults) has(kind Faults) bool { return f&kind != 0 }

// killFraction is the share of the crashes at a fixed time that lose no data.
func (f Faults) killFraction() float64 {
	if f.has(PowerFailures) {
		return 0.5
	}
	return 1
}

// faultProfiles are the kinds of faults that the seeds use in turn. Leaving kinds out finds more bugs (Groce et al.,
// "Swarm Testing", ISSTA 2012): a crash would restart a program that hangs, and so hide its bug. The number of
// themes is odd, so that each gets both odd and even seeds, which schedule goroutines in different ways.
var faultProfiles = []Faults{
	allFaults,
	Disconnects,
	Kills | PowerFailures,
	Disconnects | Partitions | BrokerCrashes | RefusedPublishes | BlockedPublishers | LateConfirms | ClosedChannels,
	Kills | PowerFailures | Disconnects,
}

// ofSeed returns those of the allowed kinds that a seed uses.
func (f Faults) ofSeed(seed uint64) Faults {
	profile := faultProfiles[seed%uint64(len(faultProfiles))]
	if profile&f == 0 {
		return f
	}
	return profile & f
}

// generateScenario returns a scenario with the faults, the load and the speeds of a seed.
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

	// The only faults of the base are the upgrades of UpgradeTo in package programs. They must wait for Startup.
	for _, upgrade := range base.Faults(g.Rand, base.Servers) {
		at, _ := upgrade.Window()
		traits := sim.TraitsOf(upgrade)
		g.add(sim.Action{Instant: sim.At(r.Startup + at), Target: traits.Doer, Do: traits.Does})
	}
	s.Clients = []lab.Load{{Calls: g.calls()}}
	s.Duration = g.end
	return s.WithFaults(g.faults)
}

// generator draws the faults and the requests of a run. All its numbers come from one stream, so adding,
// removing or reordering a draw changes the run of every seed.
type generator struct {
	*rand.Rand
	kinds    Faults
	brokers  []node.ID
	programs []sim.Target
	start    time.Duration // of the faults and the requests

	now      time.Duration // when the next fault begins
	end      time.Duration // of the requests
	faults   sim.Schedule
	requests []time.Duration // their times, not sorted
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

// pick draws one of the choices. One that is listed twice is twice as likely.
func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// oneIn draws true with the probability 1/n.
func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// upTo draws a whole number of milliseconds, and at least one.
func (g *generator) upTo(limit time.Duration) time.Duration {
	return ms + time.Duration(g.Int64N(int64(limit))).Truncate(ms)
}

// nextSpan returns the span that begins now, and moves now to its end.
func (g *generator) nextSpan(length time.Duration) sim.Span {
	span := sim.Between(g.now, g.now+length)
	g.now += length
	return span
}

// nextOutage draws a span that is short, or so long that connections and sessions time out.
func (g *generator) nextOutage() sim.Span {
	length := pick(g,
		g.upTo(500*ms),
		g.upTo(3*time.Second),
		g.upTo(3*time.Second),
		11*time.Second+g.upTo(4*time.Second),
	)
	return g.nextSpan(length)
}

func (g *generator) add(f sim.Fault) { g.faults = append(g.faults, f) }

// addRequests adds requests at some distances from now.
func (g *generator) addRequests(delays ...time.Duration) {
	for _, delay := range delays {
		g.requests = append(g.requests, g.now+delay)
	}
}

// randomSpeeds draws the speeds of the network and of the disks. Their ratio decides races, such as that between
// a consumer's sync and its acknowledgement.
func (g *generator) randomSpeeds() sim.Config {
	latency := pick(g, ms/5, ms, ms, 5*ms)
	sync := pick(g, ms/5, ms, 5*ms, 10*ms)
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(latency, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(sync, 0.5)},
	}
}

// addSlowDisks slows down some programs for the whole run. The next message then arrives while they still work
// on the last one.
func (g *generator) addSlowDisks() {
	for _, program := range g.programs {
		if g.oneIn(4) {
			g.add(sim.SlowDisk{Span: sim.Between(g.start, g.end), Target: program, Factor: pick(g, 3.0, 10)})
		}
	}
}

// addBrokerFaults spreads faults of the broker over the time of the programs' faults.
func (g *generator) addBrokerFaults() {
	g.now = g.start + g.upTo(g.end-g.start)
	for g.now < g.end {
		g.addBrokerFault()
		g.now += g.upTo(10 * time.Second)
	}
}

// addBrokerFault adds a fault of the broker, if the run has such kinds.
func (g *generator) addBrokerFault() {
	one := sim.Machine(pick(g, g.brokers...))
	all := sim.Machines(g.brokers...)
	switch {
	case g.kinds.has(Partitions) && g.oneIn(4):
		span := g.nextOutage()
		g.add(sim.Partition{Span: span, Side: one, Other: all})
	case g.kinds.has(BrokerCrashes):
		span := g.nextOutage()
		g.add(sim.Crash{Span: span, Target: pick(g, one, all)})
	}
}

// addFinalFailover crashes one server after all other faults. If a program doesn't survive a failover, no later
// restart of the program can hide that.
func (g *generator) addFinalFailover() {
	if !g.kinds.has(BrokerCrashes) {
		return
	}
	g.now = g.end + 2*time.Second
	g.end = g.now + time.Second
	g.addRequests(-ms, 0)
	span := g.nextSpan(500 * ms)
	g.add(sim.Crash{Span: span, Target: sim.Machine(pick(g, g.brokers...))})
}

// addLoad adds requests for the whole run. They come one by one, or in bursts, which leave a backlog.
func (g *generator) addLoad() {
	maxBurst := pick(g, 1, 1, 3, 6)
	maxPause := time.Duration(1+maxBurst) * 500 * ms // so the rate is always the same
	for at := g.start + g.upTo(100*ms); at < g.end; at += g.upTo(maxPause) {
		burst := 1 + g.IntN(maxBurst)
		for range burst {
			g.requests = append(g.requests, at)
		}
	}
}

// calls returns all requests in the order of their times.
func (g *generator) calls() []lab.Call {
	var calls []lab.Call
	for i, at := range slices.Sorted(slices.Values(g.requests)) {
		calls = append(calls, lab.Call{At: at, Number: i + 1})
	}
	return calls
}
