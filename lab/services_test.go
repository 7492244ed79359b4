package lab_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Runs of the in-sync log and the MQTT broker must be deterministic and replayable.
func TestServiceRunsAreReplayable(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range []lab.Protocol{lab.InSync, lab.MQTT} {
		s, err := lab.ByName(p.Scenario)
		require.NoError(t, err)
		require.NoError(t, lab.Prove(s, p, 1))
		r := lab.Run(s, p, 3)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, p).Fingerprint)
	}
}

// A scenario can run only on a service that understands its clients' requests.
func TestScenarioDoesNotSuitIncompatibleService(t *testing.T) {
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	swarm, err := lab.ByName("insync-swarm")
	require.NoError(t, err)
	assert.NoError(t, steady.Suits(lab.Raft))
	assert.NoError(t, swarm.Suits(lab.InSync))
	assert.ErrorContains(t, steady.Suits(lab.MQTT), "supports only scenario mqtt-swarm")
	assert.ErrorContains(t, swarm.Suits(lab.Raft), "runs only on insync")
}

func TestRunRejectsScenarioForOtherService(t *testing.T) {
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	for _, p := range lab.Services() {
		for _, s := range append(lab.ServiceScenarios(), steady) {
			if s.Name != p.Scenario {
				assert.ErrorContains(t, lab.Run(s, p, 1).Err, "use the "+p.Scenario+" scenario", s.Name)
			}
		}
	}
	assert.ErrorContains(t, lab.Run(lab.Scenario{}, lab.InSync, 1).Err, "requires special clients")
	for _, p := range []lab.Protocol{lab.InSync, lab.MQTT} {
		s, err := lab.ByName(p.Scenario)
		require.NoError(t, err)
		assert.ErrorContains(t, lab.Run(s, lab.Raft, 1).Err, "run it with "+p.Name)
	}
}

func duels(t *testing.T) lab.Scenario {
	s, err := lab.ByName("duels")
	require.NoError(t, err)
	return s
}

func TestDuelsAreDeterministic(t *testing.T) {
	require.NoError(t, lab.Prove(duels(t), lab.Synod, 1))
}

// If disks acknowledge syncs without persisting the data, acceptors forget their promises and
// accepted values. The invariant checks must detect this. With those checks disabled, the history
// check must find that clients received different values.
func TestDuelsDetectAcceptorDataLoss(t *testing.T) {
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
