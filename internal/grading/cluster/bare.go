package cluster

import (
	"math/rand/v2"

	"quorumlab/sim"
)

// seedsPerBareRun controls how many extra runs deliver each broadcast to only a minimal quorum: a
// stage performs one such run for every seedsPerBareRun regular seeds.
const seedsPerBareRun = 20

// withBareQuorums returns a copy of the stage with a different fault schedule. Broadcasts reach
// only a minimal quorum, so that no redundant copy can mask a bug. In addition, stale messages
// arrive alongside new ones, and servers may restart immediately after sending a message.
func (s *Stage) withBareQuorums() *Stage {
	bare := *s
	bare.only = func(r *rand.Rand) sim.Schedule {
		span := sim.Between(ms(1), FaultsEnd)
		faults := append(LeadersDeposed(r),
			sim.BareQuorums{Span: span, Probability: 1},
			sim.Stragglers{Span: span, Probability: 0.3, Among: [...]int{0, 3, 12}[r.IntN(3)], AnyType: r.IntN(2) == 0, Limit: 200},
		)
		if s.Restarts && r.IntN(2) == 0 {
			faults = append(faults, sim.Restart{Span: span, Target: sim.All, Probability: 0.05, Length: sim.Constant(ms(1)), Rest: sim.Duration(ms(20))})
		}
		return faults
	}
	return &bare
}
