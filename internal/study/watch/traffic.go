package watch

import (
	"strings"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// Heartbeats finds the messages that a server sends when its heartbeat timer expires, and their answers.
// An idle cluster sends them too, so they are no cost of a command.
type Heartbeats struct {
	handling []bool          // by server: whether it is handling that timer or such a message
	inFlight map[uint64]bool // by the ID of the message
}

// HeartbeatEvents are the kinds of event that [Heartbeats.Sends] has to see.
var HeartbeatEvents = []sim.Kind{sim.Sent, sim.Delivered, sim.Expired, sim.Synced, sim.Started}

// NewHeartbeats returns a Heartbeats for one run.
func NewHeartbeats() *Heartbeats {
	return &Heartbeats{handling: make([]bool, workload.ClientID(1)), inFlight: make(map[uint64]bool)}
}

// Sends reports whether an event sends a heartbeat, or an answer to one.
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
		if !h.handling[e.Machine] || !IsBetweenServers(e) {
			return false
		}
		content := contentOf(e.Message)
		if content.Heartbeat {
			h.inFlight[e.MessageID] = true
		}
		return content.Entries == 0 && !content.Candidacy
	}
	return false
}

// IsBetweenServers reports whether an event sends a message from one server to another.
func IsBetweenServers(e *sim.Event) bool {
	return e.Kind == sim.Sent && isServer(e.Machine) && isServer(e.Peer) && e.Machine != e.Peer
}

func isServer(id node.ID) bool { return id > 0 && id < workload.ClientID(1) }

func contentOf(m node.Message) node.Content {
	if reporter, ok := m.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}

// Traffic records the messages between servers.
type Traffic struct {
	Sent       []Sending // except heartbeats and their answers
	Heartbeats int
	Unsized    bool // some messages don't say how large they are
}

// Sending is a message between servers.
type Sending struct {
	At    time.Duration
	Bytes int
}

// AssumedSize is what the simulator assumes for a message that is no node.Sizer.
const AssumedSize = 64

// ObserveTraffic begins to watch a run.
func ObserveTraffic(w *sim.World) *Traffic {
	t, heartbeats := &Traffic{}, NewHeartbeats()
	w.Observe(sim.ObserverFunc(func(e *sim.Event) {
		isHeartbeat := heartbeats.Sends(e)
		switch {
		case isHeartbeat:
			t.Heartbeats++
		case IsBetweenServers(e):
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
