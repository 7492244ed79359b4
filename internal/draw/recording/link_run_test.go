package recording

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// A run that was started from a link reports the same link. If no link can express a run, its link is empty.
func TestResultLinkRoundTrip(t *testing.T) {
	testflags.OnlySlow(t)
	for _, link := range []string{
		"steady/raft/1?v=8",
		"swarm/paxos/4?v=8",
		"steady/raft/1?v=8&faults=crash,start=1s,end=2s,target=S1",
		"swarm/raft/3?v=8&faults=pause,start=1s,target=S2",
		"duels/synod/1?v=8",
	} {
		l, err := ParseLink(link)
		require.NoError(t, err)
		s, p, err := l.Setting()
		require.NoError(t, err)
		r := lab.Run(s, p, l.Seed)
		assert.Equal(t, link, r.Link())

		assert.Empty(t, lab.Run(s.OutsideOnly(), p, l.Seed).Link(), "a run with different checks must have no link")
	}
	s, err := lab.ByName("leader-crash")
	require.NoError(t, err)
	assert.Empty(t, lab.Run(s.WithFaults(sim.Schedule{sim.Heal{Instant: sim.At(1), Target: sim.All}}), lab.Raft, 1).Link(), "a run with replaced faults must have no link")
}
