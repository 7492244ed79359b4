package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// ignoringClient discards the responses to the requests that a test sends in its name.
type ignoringClient struct{}

func (ignoringClient) Start()                        {}
func (ignoringClient) Receive(node.ID, node.Message) {}
func (ignoringClient) Timeout(node.Timer)            {}
func (ignoringClient) Synced(node.Sync, error)       {}

// During a burst of writes, the old leader's promise can arrive after phase 1 has ended, together with
// chosen values that the new leader is missing.
func TestTransferUnderLoadKeepsNewLeader(t *testing.T) {
	for seed := range uint64(3) {
		delay := sim.Uniform(ms/2, 3*ms/2)
		world := sim.Config{Seed: seed, Network: sim.Network{Latency: delay}, Disk: sim.DiskTiming{Sync: delay}}
		c := newClusterWith(world, 3, func(c *paxos.Config) { c.Reconfiguration = paxos.ByStop })
		var client node.Env
		c.AddClient(func(env node.Env) node.Handler {
			client = env
			return ignoringClient{}
		})
		require.NoError(t, c.Run(seconds))

		old, command := c.Leader(), make([]byte, 64<<10)
		target := old%3 + 1
		c.At(seconds, func() {
			for i := range 40 {
				client.Send(old, rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: command})
			}
		})
		c.At(seconds+2*ms, func() { client.Send(old, rsm.TransferLeadership{To: target}) })
		require.NoError(t, c.Run(seconds+50*ms))
		require.Equal(t, target, c.Leader(), "seed %d", seed)
		require.EqualValues(t, 40, c.server(target).Chosen(), "seed %d", seed)
	}
}
