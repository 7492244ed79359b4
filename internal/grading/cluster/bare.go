package cluster

import (
	"math/rand/v2"

	"quorumlab/sim"
)

// seedsPerBareRun is the number of a stage's seeds for each further run with bare quorums.
const seedsPerBareRun = 20

// withBareQuorums returns the stage with other faults: no spare copy hides a mistake, old messages arrive beside
// new ones, and servers restart right after an answer.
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
