package broker_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// A new server replaces a server whose disk was lost. The cluster then survives the failure of
// another server.
func TestJoinReplacesFailedServer(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, protocol, false)
			c.do(1, mq.DeclareQueue{Queue: "q"})
			c.do(1, mq.Publish{Key: "q", Messages: [][]byte{{1}}})
			c.stop(3)

			const client = 1000
			found, err := broker.Identify(t.Context(), client, c.peers, nil)
			require.NoError(t, err)
			require.Equal(t, broker.Identity{Cluster: c.config.Cluster, Protocol: protocol, Highest: 3}, found)
			l := testport.Listen(t)
			first := c.peers
			c.peers = maps.Clone(c.peers)
			delete(c.peers, 3)
			c.config.Members = []node.ID{1, 2}
			c.peers[4] = l.Addr().String()
			c.start(4, l)
			require.NoError(t, broker.Join(t.Context(), client, 4, c.peers, nil))
			require.NoError(t, broker.Join(t.Context(), client, 4, c.peers, nil), "joining again must succeed")

			c.peers = first // restart the replaced server with its original peers
			c.restartLogged(3)("this server was removed from the cluster")
			c.stop(3)

			for id, s := range c.servers {
				if s.Leads() {
					c.stop(id)
					break
				}
			}
			receive := mq.Receive{Queue: "q", Consumer: 1, Max: 1}
			received, err := receive.Result(c.do(slices.Collect(maps.Keys(c.servers))[0], receive))
			require.NoError(t, err)
			require.Len(t, received.Deliveries, 1)
		})
	}
}
