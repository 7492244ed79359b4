package rsm

import (
	"time"

	"quorumlab/node"
)

// ClientConfig says which servers a [Client] asks, and how long it waits.
type ClientConfig struct {
	Servers []node.ID
	// Timeout is how long to wait for an answer before asking another server.
	Timeout time.Duration
	// Pause is how long to wait if a server knows no leader. Without it, requests would go in
	// circles at the speed of the network. It doubles each time, up to MaxPause if that is longer.
	Pause, MaxPause time.Duration
	// AskAgain gives a server a second try if a redirect has led to it just before its turn.
	AskAgain bool
}

// Client is the client's side of a session. It repeats a request until there is an answer. It
// follows redirects, and otherwise asks the servers in turn.
//
// A Client has no timer of its own, so that a handler can share one among many sessions. Its
// methods return the [Step] that the handler must take.
type Client struct {
	Request Request // the newest
	Server  node.ID // probably the leader

	config    ClientConfig
	state     clientState
	turn      int // index of the server that was last in turn
	redirects int // of the request
	pause     time.Duration
}

type clientState uint8

const (
	idle       clientState = iota
	awaiting               // Server has the request
	backingOff             // Server knows no leader
	rotated                // Server is the next one, and has not been asked
)

// Step is what a client does next. It sends the request to a server unless To is zero, and calls
// Timeout when the time Wait is over.
type Step struct {
	To   node.ID
	Wait time.Duration
}

// NewClient returns a client that begins with the server at an index.
func NewClient(config ClientConfig, first int) Client {
	return Client{Server: config.Servers[first], config: config, turn: first}
}

// Busy reports whether the request has no answer yet.
func (c *Client) Busy() bool { return c.state != idle }

// Begin starts a request at Server. The client no longer waits for an earlier one.
func (c *Client) Begin(r Request) Step {
	c.Request = r
	c.redirects = 0
	c.pause = c.config.Pause
	return c.send()
}

func (c *Client) send() Step {
	c.state = awaiting
	return Step{c.Server, c.config.Timeout}
}

// Awaits reports whether a reply matters. If so, pass it to Receive.
//
// Of redirects, only the first from the server that was asked matters. If every copy of a redirect
// caused another request, a network that duplicates messages would multiply them.
func (c *Client) Awaits(from node.ID, r Reply) bool {
	return c.Busy() && r.Client == c.Request.Client && r.Sequence == c.Request.Sequence &&
		(r.Status != NotLeader || c.state == awaiting && from == c.Server)
}

// Receive takes a reply that the client awaits. Unless the reply ends the request, it returns the
// next step.
func (c *Client) Receive(from node.ID, r Reply) (next Step, ended bool) {
	if r.Status == OK {
		c.Server = from
	}
	if r.Status != NotLeader {
		c.state = idle
		return Step{}, true
	}
	c.redirects++
	circle := c.redirects%len(c.config.Servers) == 0 // servers with stale views may name each other
	if r.Leader != 0 && r.Leader != from && !circle {
		c.Server = r.Leader
		return c.send(), false
	}
	next.Wait = c.pause
	c.state, c.pause = backingOff, max(c.pause, min(2*c.pause, c.config.MaxPause))
	return next, false
}

// Timeout asks the next server. The client must be busy.
func (c *Client) Timeout() Step {
	c.Turn()
	return c.send()
}

// Turn changes Server to the one that Timeout will ask. The order doesn't depend on redirects: two
// servers that have left the cluster may redirect clients to each other forever.
func (c *Client) Turn() {
	if c.state == rotated {
		return
	}
	servers := c.config.Servers
	c.turn = (c.turn + 1) % len(servers)
	if servers[c.turn] == c.Server && !c.config.AskAgain {
		c.turn = (c.turn + 1) % len(servers)
	}
	c.state, c.Server = rotated, servers[c.turn]
}
