package comparison

import (
	"slices"
	"time"

	"quorumlab/internal/study/watch"
	"quorumlab/node"
	"quorumlab/sim"
)

// counter counts events between servers during the measurement.
type counter struct {
	servers     int
	from, until time.Duration

	messages   int   // between servers
	bytes      int   // of these messages
	handled    []int // messages that each server received, including those of clients
	syncs      int   // that succeeded
	rejected   int   // messages that were rejected because entries were missing
	copies     int   // entries in these messages
	heartbeats int   // messages of leaders without entries

	// Idle traffic is the part of the messages that no client causes: heartbeats that a timer sends, and their answers.
	idleMessages, idleBytes int
	idle                    *watch.Heartbeats
}

func newCounter(servers int, from, until time.Duration) *counter {
	return &counter{servers: servers, from: from, until: until, handled: make([]int, servers), idle: watch.NewHeartbeats()}
}

// observe starts counting the events of a world.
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
		content := contentOf(e.Message)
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

// busiest returns the number of messages that the busiest server received.
func (c *counter) busiest() float64 { return float64(slices.Max(c.handled)) }

// sizeOf returns the size of a message as the simulator counts it.
func sizeOf(m node.Message) int {
	if s, ok := m.(node.Sizer); ok {
		return s.Size()
	}
	return 64
}

// contentOf returns what a message says about its content.
func contentOf(m node.Message) node.Content {
	if r, ok := m.(node.ContentReporter); ok {
		return r.Content()
	}
	return node.Content{}
}
