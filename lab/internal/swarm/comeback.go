package swarm

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab/internal/draws"
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/sim"
)

// Two situations are too rare among random faults, because each needs several leaders in a certain order:
//
//   - A server leads again after a rival has overwritten its log. Answers from its earlier term then name
//     positions that hold other commands by now.
//   - The only servers that are left have logs that conflict: one is longer, and the other is newer. A third server
//     would win the election or take the leader's entries, and so hide that these two can't agree.
//
// In the pattern comeback, two rivals lead in turn, and overwrite each other's logs. At the end, they have to
// recover with a bare quorum. The pattern knows no message or rule of a protocol.

// isComeback reports whether a run has this pattern.
func (sw Swarm) isComeback(seed uint64) bool {
	return sw.Theme == BareRun && draws.Stream(seed, "swarm comeback").IntN(6) == 0
}

// comebackOrder returns the servers in random order. The first two are the rivals.
func (sw Swarm) comebackOrder(seed uint64) []node.ID {
	return randomOrder(draws.Stream(seed, "swarm comeback rivals"), sw.Servers)
}

func (sw Swarm) comebackPattern(seed uint64) pattern {
	const ms = time.Millisecond
	rivals := func(r *rand.Rand, span sim.Span) sim.Schedule {
		return sw.alternatingLeaders(r, span, sw.comebackOrder(seed))
	}
	return pattern{change: func(sw *Swarm, r *rand.Rand) {
		sw.Duration = sim.Duration(pick(r, 600*ms, 900*ms))
		sw.Latency = sim.Uniform(ms/2, 2*ms)
		sw.Clients = 1
		sw.OpenRate = 100 // other clients would stop at a leader that can't commit, and its log would not grow
		sw.Plain = false  // this and a limit in flight would lower the rate
		sw.InFlight = 0
		sw.Keys = 16
		sw.Reads = options.ReadLog
		sw.SnapshotEvery = pick(r, 0, 2)
	}, faults: []denseFaults{rivals, sw.staleReplies}}
}

// alternatingLeaders lets the first two of some servers lead in turn. The first has long terms, in which it reaches
// too few servers. The second has short ones, in which it overwrites the log of the first, except in the last round.
func (sw Swarm) alternatingLeaders(r *rand.Rand, span sim.Span, servers []node.ID) (schedule sim.Schedule) {
	const election = 8 * time.Millisecond // is enough for one, with this pattern's network and disk
	const meanRound = 160 * time.Millisecond
	mute := func(from, until time.Duration, id node.ID, towards ...node.ID) {
		schedule = append(schedule, sim.Partition{Span: sim.Between(from, until), Side: sim.Machine(id), Other: sim.Machines(towards...), Direction: sim.Outward})
	}
	_, last := span.Window()
	for _, round := range sw.quorumRounds(r, span, meanRound) {
		start, end := round.Window()
		if end-start < 4*election {
			continue
		}
		first, second, others := servers[0], servers[1], slices.Clone(servers[2:])
		r.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		unreached := append([]node.ID{second}, others[sw.Servers/2-1:]...)
		turn := max(end-3*election-delay(r, (end-start)/8), start+2*election)
		schedule = append(schedule, earlyTimeout(start, sim.Machine(first)), earlyTimeout(turn, sim.Machine(second)))
		mute(start+election, turn+election, first, unreached...)
		if last-end < 4*election {
			mute(turn, last, second, first)
		}
	}
	return schedule
}

// staleReplies brings back old messages next to new ones of their type, however old they are.
func (sw Swarm) staleReplies(r *rand.Rand, span sim.Span) sim.Schedule {
	if sw.off.covers(sim.Echo{}) {
		return nil
	}
	return sim.Schedule{sim.Stragglers{Span: span, Probability: pick(r, 0.5, 1), Limit: 1000}}
}

// lastQuorum ends a comeback: the rivals restart, so that they need an election, and all servers beyond a
// quorum crash for good. It returns nil for other runs, and if a user's settings need more servers.
func (sw Swarm) lastQuorum(seed uint64, phase time.Duration, damage sim.Schedule) sim.Schedule {
	needsMore := len(damage) > 0 || sw.Changes > 0 || sw.Spares > 0 || Quorum(sw) == sw.Servers
	if !sw.isComeback(seed) || needsMore || sw.off.covers(sim.Crash{}) {
		return nil
	}
	servers := sw.comebackOrder(seed)
	at := phase - briefDowntime
	return sim.Schedule{
		sim.Crash{Span: sim.Between(at, phase), Target: sim.Machines(servers[:2]...)},
		sim.Crash{Span: sim.Between(at, 0), Target: sim.Machines(servers[Quorum(sw):]...)},
		sim.Heal{Instant: sim.At(phase), Target: Join(sim.Machines(servers[:Quorum(sw)]...), sim.Clients)},
	}
}
