package broker_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
	"quorumlab/node"
)

// share is the number of message copies that fit in one memory share (see pace.go) on the server
// that withFanOut starts.
const share = 1000

// withFanOut starts a single server with a fanout exchange x that is bound to the given number of queues.
func withFanOut(t *testing.T, protocol string, queues int) *broker.Server {
	testflags.OnlySlow(t)
	l, err := host.Listen("")
	require.NoError(t, err)
	peers := map[node.ID]string{1: l.Addr().String()}
	s, err := broker.Start(broker.Config{ID: 1, Dir: t.TempDir(), Listener: l, Peers: peers, Protocol: protocol, Memory: (share - 1) * 32 * 160})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	s.Do(mq.DeclareExchange{Exchange: "x", Type: mq.Fanout}, func([]byte, error) {})
	for i := range queues {
		s.Do(mq.DeclareQueue{Queue: fmt.Sprint(i)}, func([]byte, error) {})
		s.Do(mq.Bind{Exchange: "x", Queue: fmt.Sprint(i)}, func([]byte, error) {})
	}
	_, err = front.Ask(s, mq.DescribeProducer{})
	require.NoError(t, err)
	return s
}

func TestUnsavedMessagesStayBoundedDuringPublishBurst(t *testing.T) {
	const queues, messages = 500, 50
	for _, protocol := range broker.Protocols() {
		s := withFanOut(t, protocol, queues)
		var answered sync.WaitGroup
		most := 0
		answered.Add(messages)
		require.NoError(t, s.Inspect(func(m *mq.Machine, _ broker.Status) { // blocks the server, so that the commands form one batch
			m.Follow(func(mq.Movement) { most = max(most, m.Unsaved()) })
			for i := range messages {
				s.Do(mq.Publish{Exchange: "x", Messages: [][]byte{{byte(i)}}}, func([]byte, error) { answered.Done() })
			}
		}))
		answered.Wait()
		require.Positive(t, most, protocol)
		require.Less(t, most, 4*share, protocol)

		received, err := front.Ask(s, mq.Receive{Queue: "7", Max: mq.MaxBatch})
		require.NoError(t, err)
		require.Len(t, received.Deliveries, messages, protocol)
		for i, d := range received.Deliveries {
			require.Equal(t, []byte{byte(i)}, d.Body, protocol)
		}
	}
}

func TestLeasePressure(t *testing.T) {
	const queues = 9
	s := withFanOut(t, "raft", queues)
	await := func(leasedShares int) {
		require.Eventually(t, func() bool {
			many, tooMany := s.LeasePressure()
			return many == (leasedShares > 4) && tooMany == (leasedShares > 8)
		}, time.Minute, time.Millisecond, "%d shares", leasedShares)
	}
	_, err := front.Ask(s, mq.Publish{Exchange: "x", Messages: make([][]byte, share)})
	require.NoError(t, err)
	for i := range queues {
		_, err = front.Ask(s, mq.Receive{Queue: fmt.Sprint(i), Max: share, Lease: mq.MaxLease})
		require.NoError(t, err)
		await(i + 1)
	}
	for i := range queues {
		_, err = front.Ask(s, mq.DeleteQueue{Queue: fmt.Sprint(i)})
		require.NoError(t, err)
		await(queues - i - 1)
	}
}
