package swarm

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/simulation/draws"
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/sim"
)

// Random faults rarely produce the following two situations, because each requires multiple leaders
// in a particular order:
//
//   - A server becomes leader again after another leader has overwritten its log. Responses from
//     its earlier term then refer to log positions that now hold different commands.
//   - The only surviving servers have conflicting logs, one longer and the other more recent. If a
//     third server were available, it would win the election or accept the leader's entries, hiding
//     the fact that the first two cannot agree.
//
// In the comeback pattern, two servers take turns as leader and overwrite each other's logs. At the
// end, they must recover with a bare quorum. The pattern does not depend on any protocol's messages
// or rules.

// isComeback reports whether the run for seed uses the comeback fault pattern, in which two servers
// take turns as leader and overwrite each other's logs.
func (sw Swarm) isComeback(seed uint64) bool {
	return sw.Theme == BareRun && draws.Stream(seed, "swarm comeback").IntN(6) == 0
}

// comebackOrder returns the servers in random order. The first two take turns as leader.
func (sw Swarm) comebackOrder(seed uint64) []node.ID {
	return randomOrder(draws.Stream(seed, "swarm comeback rivals"), sw.Servers)
}

func (sw Swarm) comebackPattern(seed uint64) pattern {
	const ms = time.Millisecond
	rivals := func(r *rand.Rand, span sim.Span) sim.Schedule {
		return sw.alternatingLeaders(r, span, sw.comebackOrder(seed))
	}
	return pattern{change: func(sw *Swarm, r *rand.Rand) {
		sw.Duration = sim.Duration(draws.Pick(r, 600*ms, 900*ms))
		sw.Latency = sim.Uniform(ms/2, 2*ms)
		sw.Clients = 1
		sw.OpenRate = 100 // closed-loop clients would block on a leader that cannot commit, so its log would not grow
		sw.Plain = false  // disabling batching or limiting in-flight commands would reduce the request rate
		sw.InFlight = 0
		sw.Keys = 16
		sw.Reads = options.ReadLog
		sw.SnapshotEvery = draws.Pick(r, 0, 2)
	}, faults: []denseFaults{rivals, sw.staleReplies}}
}

// alternatingLeaders makes the first two servers take turns as leader. The first has long terms,
// during which it cannot reach a quorum. The second has short terms, during which it overwrites the
// first server's log, except in the last round.
func (sw Swarm) alternatingLeaders(r *rand.Rand, span sim.Span, servers []node.ID) (schedule sim.Schedule) {
	const election = 8 * time.Millisecond // long enough for an election with this pattern's network and disk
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

// staleReplies redelivers arbitrarily old messages alongside new messages of the same type.
func (sw Swarm) staleReplies(r *rand.Rand, span sim.Span) sim.Schedule {
	if sw.off.covers(sim.Echo{}) {
		return nil
	}
	return sim.Schedule{sim.Stragglers{Span: span, Probability: draws.Pick(r, 0.5, 1), Limit: 1000}}
}
