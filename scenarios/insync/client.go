package insync

import (
	"slices"
	"time"

	"quorumlab/node"
)

// ClientConfig contains the settings shared by producers and consumers.
type ClientConfig struct {
	Brokers []node.ID
	// Patience is the request timeout, after which a client tries another broker.
	Patience time.Duration
	Every    time.Duration // pause between operations
}

// caller sends requests to the broker that it believes to be the leader.
type caller struct {
	env     node.Env
	config  ClientConfig
	target  int // index in config.Brokers of the presumed leader
	attempt uint64
}

// Synced implements node.Handler.
func (*caller) Synced(node.Sync, error) {}

// next switches to the given leader, or to the next broker in the list if leader is zero.
func (c *caller) next(leader node.ID) {
	c.target = (c.target + 1) % len(c.config.Brokers)
	if i := slices.Index(c.config.Brokers, leader); i >= 0 {
		c.target = i
	}
}

func (c *caller) send(m node.Message) {
	if len(c.config.Brokers) == 0 {
		panic("insync: ClientConfig.Brokers is empty; set it to the IDs of the cluster's brokers")
	}
	c.env.Send(c.config.Brokers[c.target], m)
	c.env.SetTimer(0, c.config.Patience)
}

// scheduleNext sets the timer for the next operation.
func (c *caller) scheduleNext() { c.env.SetTimer(0, c.config.Every) }
