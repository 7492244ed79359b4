package rsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

const (
	timeout = 100 * time.Millisecond
	pause   = 20 * time.Millisecond
)

var threeServers = rsm.ClientConfig{Servers: []node.ID{1, 2, 3}, Timeout: timeout, Pause: pause}

// pendingClient returns a client that has sent its first request to server 1.
func pendingClient(t *testing.T, config rsm.ClientConfig) *rsm.Client {
	c := rsm.NewClient(config, 0)
	require.Equal(t, rsm.Step{To: 1, Wait: timeout}, c.Begin(rsm.Request{Client: 7, Sequence: 1}))
	return &c
}

func notLeader(leader node.ID) rsm.Reply {
	return rsm.Reply{Client: 7, Sequence: 1, Status: rsm.NotLeader, Leader: leader}
}

// redirect makes the client's current server reply that it is not the leader, naming the given
// leader instead. It returns the client's next step.
func redirect(t *testing.T, c *rsm.Client, leader node.ID) rsm.Step {
	require.True(t, c.Awaits(c.Server, notLeader(leader)))
	next, ended := c.Receive(c.Server, notLeader(leader))
	require.False(t, ended)
	return next
}

func TestClientFollowsRedirects(t *testing.T) {
	c := pendingClient(t, threeServers)
	require.Equal(t, rsm.Step{To: 3, Wait: timeout}, redirect(t, c, 3))
	require.False(t, c.Awaits(1, notLeader(3)), "a duplicate redirect must be ignored")
	require.Equal(t, rsm.Step{Wait: pause}, redirect(t, c, 0))
	require.False(t, c.Awaits(3, notLeader(0)), "a duplicate redirect during the backoff must be ignored")
	require.Equal(t, rsm.Step{To: 2, Wait: timeout}, c.Timeout(), "redirects must not affect the round-robin order")
}

func TestClientAcceptsFirstResponseFromAnyServer(t *testing.T) {
	for status, next := range map[rsm.Status]node.ID{rsm.OK: 1, rsm.Refused: 2} {
		c := pendingClient(t, threeServers)
		c.Timeout()
		require.False(t, c.Awaits(1, rsm.Reply{Client: 8, Sequence: 1, Status: status}))
		require.False(t, c.Awaits(1, rsm.Reply{Client: 7, Sequence: 2, Status: status}))
		late := rsm.Reply{Client: 7, Sequence: 1, Status: status}
		require.True(t, c.Awaits(1, late))
		_, ended := c.Receive(1, late)
		require.True(t, ended)
		require.False(t, c.Awaits(1, late))
		require.Equal(t, next, c.Begin(rsm.Request{Client: 7, Sequence: 2}).To, "after %v", status)
	}
}

// If two servers redirect to each other, the client must still reach the third server.
func TestClientEscapesRedirectLoop(t *testing.T) {
	c := pendingClient(t, threeServers)
	for asked := 0; c.Server != 3; asked++ {
		require.Less(t, asked, 10)
		if redirect(t, c, 3-c.Server).To == 0 {
			c.Timeout()
		}
	}
}

// After a membership change, the leader may be a server that the client does not list. The test tries
// every combination of stale views among four other servers, of which the client lists two or three.
func TestClientReachesUnlistedLeader(t *testing.T) {
	const leader = 5
	for combination := range 6 * 6 * 6 * 6 {
		var views [leader]node.ID // the leader that each server names, or zero
		for id, rest := 1, combination; id < leader; id, rest = id+1, rest/6 {
			views[id] = node.ID(rest % 6)
		}
		leadsToLeader := func(id node.ID) bool {
			for hops := 0; hops < leader && id != leader; hops++ {
				id = views[id]
			}
			return id == leader
		}
		for _, listed := range [][]node.ID{{1, 2}, {1, 2, 3}} {
			for first := range listed {
				c := rsm.NewClient(rsm.ClientConfig{Servers: listed, Pause: pause}, first)
				c.Begin(rsm.Request{Client: 7, Sequence: 1})
				pauses := 0
				for attempts := 0; attempts < 40 && c.Server != leader; attempts++ {
					if next, _ := c.Receive(c.Server, notLeader(views[c.Server])); next.To == 0 {
						pauses++
						c.Timeout()
					}
				}
				switch {
				case c.Server == leader:
				case slices.ContainsFunc(listed, leadsToLeader):
					t.Fatalf("a client of %v that starts at server %d never reaches the leader if the servers name %v", listed, listed[first], views[1:])
				case pauses == 0:
					t.Fatalf("a client of %v never leaves a redirect loop if the servers name %v", listed, views[1:])
				}
			}
		}
	}
}

func TestClientWithOneServer(t *testing.T) {
	c := pendingClient(t, rsm.ClientConfig{Servers: []node.ID{1}, Timeout: timeout, Pause: pause})
	require.Zero(t, redirect(t, c, 2).To, "with a single server, every redirect must be treated as a loop")
	require.EqualValues(t, 1, c.Timeout().To)
}

func TestClientBacksOffExponentially(t *testing.T) {
	config := threeServers
	config.MaxPause = 3 * pause
	c := pendingClient(t, config)
	for _, want := range []time.Duration{pause, 2 * pause, 3 * pause, 3 * pause} {
		require.Equal(t, want, redirect(t, c, 0).Wait)
		c.Timeout()
	}
	c.Begin(c.Request)
	require.Equal(t, pause, redirect(t, c, 0).Wait)
}

func TestClientAdvancesOneServerPerTimeout(t *testing.T) {
	for again, next := range map[bool]node.ID{false: 3, true: 2} {
		config := threeServers
		config.AskAgain = again
		c := pendingClient(t, config)
		redirect(t, c, 2)
		c.Turn()
		require.Equal(t, next, c.Server)
		require.Equal(t, next, c.Timeout().To)
	}
}

// A zero timeout would make the client retry forever without advancing virtual time.
func TestClientHasDefaultTimeout(t *testing.T) {
	c := rsm.NewClient(rsm.ClientConfig{Servers: []node.ID{1, 2}}, 0)
	require.Equal(t, rsm.Step{To: 1, Wait: 100 * time.Millisecond}, c.Begin(rsm.Request{Client: 1, Sequence: 1}))
	require.Equal(t, rsm.Step{To: 2, Wait: 100 * time.Millisecond}, c.Timeout())
}

func TestClientWithoutServersNamesField(t *testing.T) {
	require.PanicsWithValue(t, "rsm: ClientConfig.Servers is empty; set it to the IDs of the cluster's servers", func() {
		rsm.NewClient(rsm.ClientConfig{}, 0)
	})
}
