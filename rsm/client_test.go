package rsm_test

import (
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

var three = rsm.ClientConfig{Servers: []node.ID{1, 2, 3}, Timeout: timeout, Pause: pause}

// asking returns a client that has sent its first request to server 1.
func asking(t *testing.T, config rsm.ClientConfig) *rsm.Client {
	c := rsm.NewClient(config, 0)
	require.Equal(t, rsm.Step{To: 1, Wait: timeout}, c.Begin(rsm.Request{Client: 7, Sequence: 1}))
	return &c
}

func notLeader(leader node.ID) rsm.Reply {
	return rsm.Reply{Client: 7, Sequence: 1, Status: rsm.NotLeader, Leader: leader}
}

// redirect lets the server that was asked name a leader.
func redirect(t *testing.T, c *rsm.Client, leader node.ID) rsm.Step {
	require.True(t, c.Awaits(c.Server, notLeader(leader)))
	next, ended := c.Receive(c.Server, notLeader(leader))
	require.False(t, ended)
	return next
}

func TestClientFollowsRedirects(t *testing.T) {
	c := asking(t, three)
	require.Equal(t, rsm.Step{To: 3, Wait: timeout}, redirect(t, c, 3))
	require.False(t, c.Awaits(1, notLeader(3)), "a copy of the redirect")
	require.Equal(t, rsm.Step{Wait: pause}, redirect(t, c, 0))
	require.False(t, c.Awaits(3, notLeader(0)), "a copy during the pause")
	require.Equal(t, rsm.Step{To: 2, Wait: timeout}, c.Timeout(), "redirects don't change whose turn it is")
}

func TestClientTakesTheFirstAnswerOfAnyServer(t *testing.T) {
	for status, next := range map[rsm.Status]node.ID{rsm.OK: 1, rsm.Refused: 2} {
		c := asking(t, three)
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

// Two servers that redirect to each other don't keep a client from the third.
func TestClientLeavesCircles(t *testing.T) {
	c := asking(t, three)
	for asked := 0; c.Server != 3; asked++ {
		require.Less(t, asked, 10)
		if redirect(t, c, 3-c.Server).To == 0 {
			c.Timeout()
		}
	}
}

func TestClientWithOneServer(t *testing.T) {
	c := asking(t, rsm.ClientConfig{Servers: []node.ID{1}, Timeout: timeout, Pause: pause})
	require.Zero(t, redirect(t, c, 2).To, "every redirect is a circle")
	require.EqualValues(t, 1, c.Timeout().To)
}

func TestClientPausesLonger(t *testing.T) {
	config := three
	config.MaxPause = 3 * pause
	c := asking(t, config)
	for _, want := range []time.Duration{pause, 2 * pause, 3 * pause, 3 * pause} {
		require.Equal(t, want, redirect(t, c, 0).Wait)
		c.Timeout()
	}
	c.Begin(c.Request)
	require.Equal(t, pause, redirect(t, c, 0).Wait)
}

func TestClientTurnsOncePerTimeout(t *testing.T) {
	for again, next := range map[bool]node.ID{false: 3, true: 2} {
		config := three
		config.AskAgain = again
		c := asking(t, config)
		redirect(t, c, 2)
		c.Turn()
		require.Equal(t, next, c.Server)
		require.Equal(t, next, c.Timeout().To)
	}
}

// A wait of zero would make the client retry forever without advancing virtual time.
func TestClientTimeoutHasADefault(t *testing.T) {
	c := rsm.NewClient(rsm.ClientConfig{Servers: []node.ID{1, 2}}, 0)
	require.Equal(t, rsm.Step{To: 1, Wait: 100 * time.Millisecond}, c.Begin(rsm.Request{Client: 1, Sequence: 1}))
	require.Equal(t, rsm.Step{To: 2, Wait: 100 * time.Millisecond}, c.Timeout())
}
