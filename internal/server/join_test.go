package server

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// Server 6 replaces two of five servers. If it took the three survivors for the initial members,
// its snapshots would tell a lagging server that two servers form a quorum.
func TestJoinedServerStartsFromInitialMembers(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newCluster(t, protocol)
			c.create(1, 2, 3, 4, 5)
			c.stop(4, 5)
			c.join(6, 1, 2, 3)
			data := c.running[6].data
			c.stop(1, 2, 3, 6)

			// with only its manifest, the server reports the membership that precedes its log
			config := c.flags(6, 1, 2, 3, 6)
			config.Dir = t.TempDir()
			joined := data.read()
			joined.Started = false
			require.NoError(t, joined.write(config.Dir))
			c.start(config)
			found, err := broker.Identify(t.Context(), config.administratorID(), map[node.ID]string{6: c.addresses[6]}, nil)
			require.NoError(t, err)
			require.EqualValues(t, 5, found.Highest)
		})
	}
}

// Server 7 can reach none of the initial members, either when it joins or when it loses its data.
func TestJoinAfterAllInitialMembersWereReplaced(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newCluster(t, protocol)
			c.create(1, 2, 3)
			for id := node.ID(4); id <= 7; id++ {
				c.stop(id - 3)
				c.join(id, id-2, id-1)
			}
			c.stop(7)
			config := c.flags(7, 5, 6, 7)
			require.NoError(t, os.RemoveAll(config.replicaDir(7)))
			require.ErrorContains(t, c.awaitExit(config), replaceAdvice)
			c.join(8, 5, 6)
		})
	}
}
