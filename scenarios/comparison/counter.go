package comparison

import (
	"slices"
	"time"

	"quorumlab/internal/measure/watch"
	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/sim"
)

// counter counts the servers' messages and disk syncs during the measurement.
type counter struct {
	servers     int
	from, until time.Duration

	messages   int   // messages sent between servers
	bytes      int   // total size of the messages between servers
	handled    []int // number of messages that each server received, including client requests
	syncs      int   // successful disk syncs
	rejected   int   // rejections caused by missing log entries
	copies     int   // log entries carried by the messages between servers
	heartbeats int   // messages from a leader that carry no entries

	// Idle traffic is the traffic that clients do not cause: timer-driven heartbeats and their
	// responses.
	idleMessages, idleBytes int
	idle                    *watch.Heartbeats
}

func newCounter(servers int, from, until time.Duration) *counter {
	return &counter{servers: servers, from: from, until: until, handled: make([]int, servers), idle: watch.NewHeartbeats()}
}

// observe starts counting the events in w.
func (c *counter) observe(w *sim.World) { w.Observe(c, watch.HeartbeatEvents...) }

// Observe implements sim.Observer.
func (c *counter) Observe(e *sim.Event) {
	idle := c.idle.Sends(e)
	if e.At < c.from || e.At > c.until {
		return
	}
	switch {
	case watch.IsBetweenServers(e):
		c.messages++
		c.bytes += sizeOf(e.Message)
		if idle {
			c.idleMessages++
			c.idleBytes += sizeOf(e.Message)
		}
		content := describe.Content(e.Message)
		c.copies += content.Entries
		if content.Heartbeat {
			c.heartbeats++
		}
		if content.Rejection {
			c.rejected++
		}
	case e.Kind == sim.Delivered && c.server(e.Machine):
		c.handled[e.Machine-1]++
	case e.Kind == sim.Synced && e.Err == nil:
		c.syncs++
	}
}

func (c *counter) server(id node.ID) bool { return id >= 1 && int(id) <= c.servers }

// busiest returns the largest number of messages that any one server received.
func (c *counter) busiest() float64 { return float64(slices.Max(c.handled)) }

// sizeOf returns the size in bytes that the simulator assigns to m.
func sizeOf(m node.Message) int {
	if s, ok := m.(node.Sizer); ok {
		return s.Size()
	}
	return 64
}
