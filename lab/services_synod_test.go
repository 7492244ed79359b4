package lab_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func duels(t *testing.T) lab.Scenario {
	s, err := lab.ByName("duels")
	require.NoError(t, err)
	return s
}

func TestDuels(t *testing.T) {
	s := duels(t)
	for seed := range testflags.Amount[uint64](5, 50, 500) {
		r := lab.Run(s, lab.Synod, seed)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d: %s", seed, r.Violation)
	}
	require.NoError(t, lab.Prove(s, lab.Synod, 1))
	for _, p := range lab.Protocols() { // which choose one value too, if that is all they are asked for
		r := lab.Run(s, p, 1)
		assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s", p.Name, r.Violation)
	}
}

// If disks lie, acceptors forget what they have promised and accepted. The invariants find this.
// Without them, clients get different values.
func TestDuelsOfForgetfulAcceptors(t *testing.T) {
	lying := func(s lab.Scenario) lab.Scenario {
		vary := s.Vary
		s.Vary = func(seed uint64) lab.Scenario {
			of := vary(seed)
			faults := of.Faults
			of.Faults = func(r *rand.Rand, servers int) sim.Schedule {
				return append(faults(r, servers), sim.LyingDisk{Span: sim.Between(0, time.Second), Target: sim.All})
			}
			return of
		}
		return s
	}
	for judge, s := range map[lab.Judge]lab.Scenario{lab.Inside: duels(t), lab.Outside: duels(t).OutsideOnly()} {
		h := lab.Hunt(t.Context(), lying(s), []lab.Protocol{lab.Synod}, 1, lab.Budget{Runs: 300},
			func(c lab.Class) bool { return c.Judge == judge })
		require.NotNil(t, h.Caught, judge)
		t.Logf("%s: %v, after %d seeds", judge, h.Caught.Failure, h.Seeds)
	}
}
