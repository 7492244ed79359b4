package etcdraft_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/etcdraft"
	"quorumlab/lab"
)

// TestReproducible checks that the same seed produces the same run, even though etcd-io/raft uses
// crypto/rand, and that a different seed produces a different run.
func TestReproducible(t *testing.T) {
	for _, name := range []string{"leader-crash", "swarm"} {
		s, err := lab.ByName(name)
		require.NoError(t, err)
		require.NoError(t, lab.Prove(s, etcdraft.Protocol(), 7))
	}
	s, err := lab.ByName("leader-crash")
	require.NoError(t, err)
	assert.NotEqual(t, lab.Run(s, etcdraft.Protocol(), 7).Fingerprint, lab.Run(s, etcdraft.Protocol(), 8).Fingerprint)
}

// TestRandomnessIsGivenBack checks that crypto/rand.Reader is restored after a run.
func TestRandomnessIsGivenBack(t *testing.T) {
	before := rand.Reader
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	lab.Run(s, etcdraft.Protocol(), 1)
	assert.Equal(t, before, rand.Reader)
}

// TestSentMessagesDoNotChange checks that etcd-io/raft never modifies a message after sending or
// receiving it. The adapter relies on this, because it does not copy messages.
func TestSentMessagesDoNotChange(t *testing.T) {
	s, err := lab.ByName("lossy")
	require.NoError(t, err)
	s.World.Strict = true
	s.Duration = 4 * time.Second
	r := lab.Run(s, etcdraft.Protocol(), 2)
	assert.NotContains(t, r.Violation, "Message Unchanged After Send")
	assert.NotZero(t, r.Stats.MessagesDuplicated)
}
