package drill

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// TestDrillFindsALoss: the drill notices if a confirmed message is never delivered.
func TestDrillFindsALoss(t *testing.T) {
	testflags.Long(t)
	listener, err := host.Listen("")
	require.NoError(t, err)
	peers := map[node.ID]string{1: listener.Addr().String()}
	server, err := broker.Start(broker.Config{ID: 1, Dir: t.TempDir(), Listener: listener, Peers: peers, Protocol: "raft"})
	require.NoError(t, err)
	defer func() { assert.NoError(t, server.Stop()) }()

	c, err := startClients(t.Context(), peers)
	require.NoError(t, err)
	defer c.stop()
	require.Eventually(t, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.confirmed > 10
	}, time.Minute, time.Millisecond)
	_, drained, err := c.drain(t.Context())
	require.NoError(t, err)
	require.True(t, drained)

	c.mu.Lock()
	for i := range c.transcript.Asked {
		a := &c.transcript.Asked[i]
		received, err := mq.Receive{}.Result(a.Answer)
		if c, receives := a.Command.(mq.Receive); receives && c.Queue == queues[0].Queue && err == nil && len(received.Deliveries) > 0 {
			a.Answer = []byte{0, 0, 0} // nothing
			break
		}
	}
	c.mu.Unlock()
	var out bytes.Buffer
	verdict, err := c.judge(t.Context(), &out)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictViolation, verdict)
	assert.Contains(t, out.String(), "violation")
}
