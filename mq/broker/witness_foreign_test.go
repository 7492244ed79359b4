package broker

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
)

// newServersBeside returns a cluster in which servers 2 and 3 have just started with empty
// directories. It also returns the greeting of server 1, which rejects them because its cluster was
// created with other addresses.
func newServersBeside(t *testing.T, protocol string) (*fakeCluster, greeting) {
	c := newFakeCluster(t, protocol, 3)
	survivor := c.servers[1].member.greeting
	survivor.Cluster = "1=old:7001"
	c.inFlight = nil
	c.startEmpty(2)
	c.startEmpty(3)
	c.greetFrom(2, c.servers[2].member.greetingText, 3)
	c.greetFrom(3, c.servers[3].member.greetingText, 2)
	return c, survivor
}

// greetFrom presents a server's handshake message to other servers.
func (c *fakeCluster) greetFrom(from node.ID, text string, to ...node.ID) {
	for _, id := range to {
		c.servers[id].member.Admits(from, text, watching{})
	}
}

// createsCluster runs servers 2 and 3 for long enough to elect a leader, and reports whether they did.
func (c *fakeCluster) createsCluster() bool {
	c.run(witnessTimeout+3*maxLeaderTimeout, 2, 3)
	return !c.servers[2].member.isEmpty()
}

func TestNewServersWaitForServerOfExistingCluster(t *testing.T) {
	const foreign, empty = "--join", "may have the data"
	for name, test := range map[string]struct {
		stage  func(c *fakeCluster, survivor greeting)
		advice string
	}{
		"running": {func(c *fakeCluster, g greeting) { c.greetFrom(1, g.String(), 2, 3) }, foreign},
		"reachable from one server": {func(c *fakeCluster, g greeting) {
			c.greetFrom(1, g.String(), 2)
		}, foreign},
		"slow to connect": {func(c *fakeCluster, g greeting) {
			c.run(2*witnessTimeout, 2, 3)
			c.greetFrom(1, g.String(), 2, 3)
		}, foreign},
		"restarting": {func(c *fakeCluster, g greeting) {
			c.greetFrom(1, g.String(), 2, 3)
			c.servers[2].member.Disconnected(1)
			c.servers[3].member.Disconnected(1)
		}, foreign},
		"data but no cluster ID": {func(c *fakeCluster, g greeting) {
			g.ID = ""
			c.greetFrom(1, g.String(), 2, 3)
		}, foreign},
		"down": {func(*fakeCluster, greeting) {}, empty},
		"not in the peer list": {func(c *fakeCluster, g greeting) {
			c.greetFrom(9, g.String(), 2, 3)
		}, empty},
		"malformed handshake": {func(c *fakeCluster, _ greeting) { c.greetFrom(1, "{", 2, 3) }, empty},
		"emptied": {func(c *fakeCluster, g greeting) {
			c.greetFrom(1, g.String(), 2, 3)
			g.ID, g.Empty = "", true
			c.greetFrom(1, g.String(), 2, 3)
		}, empty},
	} {
		for _, protocol := range Protocols() {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				c, survivor := newServersBeside(t, protocol)
				test.stage(c, survivor)
				require.False(t, c.createsCluster())
				problem, servers := c.servers[2].member.findStall()
				require.Contains(t, problem, test.advice)
				require.Equal(t, []node.ID{1}, servers)
			})
		}
	}
}

// A server of another cluster is no reason to wait, unless it is in the peer list.
func TestNewServersCreateClusterOnceAllHaveResponded(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c, stranger := newServersBeside(t, protocol)
			c.greetFrom(9, stranger.String(), 2, 3)
			require.False(t, c.createsCluster())
			c.startEmpty(1)
			c.run(alarmInterval+3*maxLeaderTimeout, 1, 2, 3)
			require.False(t, c.servers[2].member.isEmpty())
		})
	}
}

// Server 2 has lost its disk, and server 3 has started with another cluster's directory. The advice for
// a new server would have the operator copy that cluster's manifest.
func TestRecoveringServerIsNotAdvisedAsNewServer(t *testing.T) {
	c := newFakeCluster(t, "raft", 3)
	foreign := c.servers[3].member.greeting
	foreign.Cluster = "3=other:7003"
	c.startEmpty(2)
	c.greetFrom(3, foreign.String(), 2)
	c.run(alarmInterval, 1, 2)
	require.True(t, c.servers[2].member.lost())
	problem, _ := c.servers[2].member.findStall()
	require.NotContains(t, problem, "quorumlab.json")
}

// The fake environment fails the test if the server exits.
func TestNewServersDoNotStopSingleServer(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := &fakeCluster{
				t:       t,
				config:  Config{Protocol: protocol, Peers: map[node.ID]string{1: ""}, Log: slog.New(slog.DiscardHandler)},
				servers: make(map[node.ID]*fakeServer),
				drops:   func(envelope) bool { return false },
			}
			c.startEmpty(1)
			c.run(witnessTimeout+maxLeaderTimeout, 1)
			newcomer := greeting{Cluster: "1=a:1,2=b:1,3=c:1", Protocol: protocol, Release: upgrade.Current, Servers: 3, Empty: true}
			newcomer.Format = upgrade.Current
			c.greetFrom(2, newcomer.String(), 1)
			c.greetFrom(3, newcomer.String(), 1)
			require.Len(t, c.servers[1].member.incompatible, 2)
			c.run(stallThreshold, 1)
			_, leads := c.servers[1].member.Leads()
			require.True(t, leads)
		})
	}
}
