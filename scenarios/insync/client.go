package insync

import (
	"slices"
	"time"

	"quorumlab/node"
)

// ClientConfig has the common settings of producers and consumers.
type ClientConfig struct {
	Brokers []node.ID
	// Patience is how long a client waits for an answer before it asks another broker.
	Patience time.Duration
	Every    time.Duration // the pause after an operation
}

// caller sends requests to the broker that is probably the leader.
type caller struct {
	env     node.Env
	config  ClientConfig
	target  int // index of that broker
	attempt uint64
}

// Synced implements node.Handler.
func (*caller) Synced(node.Sync, error) {}

// next turns to the named leader, or to the next broker if none is named.
func (c *caller) next(leader node.ID) {
	c.target = (c.target + 1) % len(c.config.Brokers)
	if i := slices.Index(c.config.Brokers, leader); i >= 0 {
		c.target = i
	}
}

func (c *caller) send(m node.Message) {
	c.env.Send(c.config.Brokers[c.target], m)
	c.env.SetTimer(0, c.config.Patience)
}

// scheduleNext sets the timer for the next operation.
func (c *caller) scheduleNext() { c.env.SetTimer(0, c.config.Every) }
