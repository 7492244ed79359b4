package watch

import (
	"reflect"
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
}

// Sending records the time and size of a message sent between servers.
type Sending struct {
	At    time.Duration
	Bytes int // zero if the message does not implement node.Sizer
}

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
	sent := Sending{At: e.At}
	if sizer, ok := e.Message.(node.Sizer); ok {
		sent.Bytes = sizer.Size()
	}
	t.Sent = append(t.Sent, sent)
}

// Unsized is the set of message types that servers have sent, and that do not implement node.Sizer.
type Unsized map[reflect.Type]bool

// ObserveUnsized returns a set that grows as the servers in w send messages without a size.
func ObserveUnsized(w *sim.World) Unsized {
	types := make(Unsized)
	w.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if _, hasSize := e.Message.(node.Sizer); !hasSize && isServer(e.Machine) {
			types[reflect.TypeOf(e.Message)] = true
		}
	}), sim.Sent)
	return types
}
