package broker_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// withGateway starts a cluster and opens a gateway. It returns a server and the command that
// renews the gateway.
func withGateway(t *testing.T) (*broker.Server, mq.KeepAlive) {
	testflags.OnlySlow(t)
	s := newCluster(t, "raft", true).servers[1]
	opened, err := front.Ask(s, mq.KeepAlive{Timeout: mq.MaxGatewayTimeout})
	require.NoError(t, err)
	return s, mq.KeepAlive{Gateway: opened.Gateway, Timeout: mq.MaxGatewayTimeout}
}

func TestKeepAliveBypassesLargeResponses(t *testing.T) {
	s, renew := withGateway(t)
	require.NoError(t, front.Tell(s, mq.SetValue{Name: "v", Value: make([]byte, mq.MaxBatchAnswer)}))
	begun := make(chan struct{})
	begin := sync.OnceFunc(func() { close(begun) })
	require.NoError(t, s.Inspect(func(*mq.Machine, broker.Status) { // blocks the server, so that the commands form one batch
		for range 200 {
			s.Do(mq.FindValues{Filter: "v"}, func([]byte, error) { begin() })
		}
		s.Do(mq.KeepAlive{Gateway: renew.Gateway}, func([]byte, error) {}) // this command closes the gateway, unless renew overtakes it
	}))
	<-begun
	_, err := front.Ask(s, renew)
	require.NoError(t, err)
}

func TestKeepAliveBypassesBlockedCallbacks(t *testing.T) {
	s, renew := withGateway(t)
	renewed := make(chan error, 1)
	s.Do(mq.DescribeProducer{}, func([]byte, error) {
		s.Do(renew, func(_ []byte, err error) { renewed <- err })
		<-t.Context().Done()
	})
	select {
	case err := <-renewed:
		require.NoError(t, err)
	case <-time.After(30 * time.Second):
		t.Fatal("the keepalive response is blocked behind a client's callback")
	}
}

func TestKeepAliveBypassesPendingReads(t *testing.T) {
	const readers = 1000
	s, renew := withGateway(t)
	var started, ended sync.WaitGroup
	var renewed atomic.Bool
	var before atomic.Int32
	started.Add(readers)
	for range readers {
		ended.Go(func() {
			started.Done()
			_ = s.Inspect(func(*mq.Machine, broker.Status) {
				if !renewed.Load() {
					before.Add(1)
					time.Sleep(10 * time.Millisecond)
				}
			})
		})
	}
	started.Wait()
	_, err := front.Ask(s, renew)
	renewed.Store(true)
	ended.Wait()
	require.NoError(t, err)
	require.Less(t, int(before.Load()), readers*9/10)
}
