package lab_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

func duels(t *testing.T) lab.Scenario {
	s, err := lab.ByName("duels")
	require.NoError(t, err)
	return s
}

func TestDuelsAreDeterministic(t *testing.T) {
	require.NoError(t, lab.Prove(duels(t), lab.Synod, 1))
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
