package stalls

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Before the first command, a new Paxos server has nothing to learn. It must still respond before it
// becomes a member, because the cluster could otherwise lose its quorum.
func TestOnlyRespondingServerIsAdded(t *testing.T) {
	tests := map[string]struct {
		want    rsm.Status
		prepare func(c *cluster)
	}{
		"running": {rsm.OK, func(*cluster) {}},
		"slow": {rsm.OK, func(c *cluster) {
			c.Begin(sim.SlowNetwork{Target: sim.Machine(4), Latency: sim.Constant(60 * ms)})
		}},
		"starts late": {rsm.OK, func(c *cluster) {
			c.Crash(4)
			c.At(c.Now()+second, func() { c.Restart(4) })
		}},
		"down, like one member": {rsm.Refused, func(c *cluster) {
			c.Crash(4)
			c.Crash(c.followers()[0])
		}},
		"cannot send": {rsm.Refused, func(c *cluster) {
			c.Begin(sim.Partition{Side: sim.Machine(4), Direction: sim.Outward})
		}},
		"known from a refused change": {rsm.OK, refuseTwoServers},
		"known from a refused change, then down": {rsm.Refused, func(c *cluster) {
			refuseTwoServers(c)
			c.Crash(4)
			c.wait(100 * ms)
		}},
		"removed": {rsm.OK, addAndRemove},
		"removed, then down": {rsm.Refused, func(c *cluster) {
			addAndRemove(c)
			c.Crash(4)
			c.wait(100 * ms)
		}},
		"during reads": {rsm.OK, func(c *cluster) {
			for i := range 200 {
				read := rsm.Request{Client: 1 << 20, Sequence: uint64(i + 1), ReadOnly: true, Command: rsm.Get("x")}
				c.At(c.Now()+time.Duration(i)*ms, func() { c.client.Send(c.Leader(), read) })
			}
		}},
	}
	withLeases := func(c *paxos.Config) { c.Reads = paxos.ReadLease }
	for _, protocol := range protocols {
		for name, test := range tests {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				for seed := range testflags.Amount[uint64](1, 3) {
					c := start(t, setup{protocol: protocol, seed: seed + 1, members: 3, spares: 2, paxos: withLeases})
					test.prepare(c)
					require.Equal(t, test.want, c.change(3, 1, 2, 3, 4), "seed %d", c.seed)
					c.awaitWrite(second)
				}
			})
		}
	}
}

// refuseTwoServers tries to add servers 4 and 5, although only server 4 is running.
func refuseTwoServers(c *cluster) {
	c.Crash(5)
	require.Equal(c.t, rsm.Refused, c.change(1, 1, 2, 3, 4, 5))
}

// addAndRemove adds server 4 and removes it again.
func addAndRemove(c *cluster) {
	require.Equal(c.t, rsm.OK, c.change(1, 1, 2, 3, 4))
	require.Equal(c.t, rsm.OK, c.change(2, 1, 2, 3))
}
