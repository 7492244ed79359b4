package watch

import (
	"strings"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// Heartbeats identifies the messages that a server sends when its heartbeat timer expires, and the
// responses to them. An idle cluster also sends these messages, so they are excluded from the cost
// of a command.
type Heartbeats struct {
	handling []bool          // whether each server is handling its heartbeat timer or a heartbeat
	inFlight map[uint64]bool // IDs of the heartbeats in flight
}

// HeartbeatEvents lists the kinds of event that must be passed to [Heartbeats.Sends].
var HeartbeatEvents = []sim.Kind{sim.Sent, sim.Delivered, sim.Expired, sim.Synced, sim.Started}

// NewHeartbeats returns a Heartbeats for use in a single run.
func NewHeartbeats() *Heartbeats {
	return &Heartbeats{handling: make([]bool, workload.ClientID(1)), inFlight: make(map[uint64]bool)}
}

// Sends reports whether e is a send event for a heartbeat or a heartbeat response.
func (h *Heartbeats) Sends(e *sim.Event) bool {
	if !isServer(e.Machine) {
		return false
	}
	switch e.Kind {
	case sim.Expired:
		h.handling[e.Machine] = strings.Contains(strings.ToLower(e.TimerName), "heartbeat")
	case sim.Synced, sim.Started:
		h.handling[e.Machine] = false
	case sim.Delivered:
		h.handling[e.Machine] = h.inFlight[e.MessageID]
		delete(h.inFlight, e.MessageID)
	case sim.Sent:
		if !h.handling[e.Machine] || !isBetweenServers(e) {
			return false
		}
		content := describe.Content(e.Message)
		if content.Heartbeat {
			h.inFlight[e.MessageID] = true
		}
		return content.Entries == 0 && !content.Candidacy
	}
	return false
}

// isBetweenServers reports whether e is a send event for a message from one server to another.
func isBetweenServers(e *sim.Event) bool {
	return e.Kind == sim.Sent && isServer(e.Machine) && isServer(e.Peer) && e.Machine != e.Peer
}

func isServer(id node.ID) bool { return id > 0 && id < workload.ClientID(1) }

// Traffic records the messages sent between servers.
type Traffic struct {
	Sent       []Sending // excludes heartbeats and their responses
	Heartbeats int
	Unsized    bool // whether any message did not implement node.Sizer
}

// Sending records the time and size of a message sent between servers.
type Sending struct {
	At    time.Duration
	Bytes int
}

// AssumedSize is the size in bytes that the simulator assumes for a message that does not implement
// node.Sizer.
const AssumedSize = 64

// ObserveTraffic starts recording the messages sent between the servers in w.
func ObserveTraffic(w *sim.World) *Traffic {
	t, heartbeats := &Traffic{}, NewHeartbeats()
	w.Observe(sim.ObserverFunc(func(e *sim.Event) {
		isHeartbeat := heartbeats.Sends(e)
		switch {
		case isHeartbeat:
			t.Heartbeats++
		case isBetweenServers(e):
			t.count(e)
		}
	}), HeartbeatEvents...)
	return t
}

func (t *Traffic) count(e *sim.Event) {
	bytes := AssumedSize
	if sizer, ok := e.Message.(node.Sizer); ok {
		bytes = sizer.Size()
	} else {
		t.Unsized = true
	}
	t.Sent = append(t.Sent, Sending{e.At, bytes})
}
