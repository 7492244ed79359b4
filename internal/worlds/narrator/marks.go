package narrator

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Kind is the kind of a moment. Links of the player have these names.
type Kind string

// The kinds of marks.
const (
	Fault     Kind = "fault"
	Crash     Kind = "crash"
	Restart   Kind = "restart"
	Candidacy Kind = "timeout"
	Vote      Kind = "vote"
	Election  Kind = "election"
	Commit    Kind = "commit"
	Note      Kind = "note"
)

// Mark is a moment that matters. The zero value is none.
type Mark struct {
	Kind Kind
	Text string // what the machine does, such as "crashes"; for a fault, its label
}

// Marker finds the marks of a run. It must see its events in order, and likewise its states.
type Marker struct {
	names     hosts.Names
	roles     map[node.ID]node.Role
	booted    map[node.ID]bool
	committed uint64
}

// NewMarker returns the marker of a run that has not begun.
func NewMarker(names hosts.Names) *Marker {
	return &Marker{names: names, roles: make(map[node.ID]node.Role), booted: make(map[node.ID]bool)}
}

// Resume gives a server its state, for a part of a run that begins later.
func (m *Marker) Resume(id node.ID, role node.Role, committed uint64) {
	m.roles[id] = role
	m.booted[id] = true
	m.committed = max(m.committed, committed)
}

// OfRole returns the mark of a server that has a role after a call.
func (m *Marker) OfRole(id node.ID, role node.Role) Mark {
	before := m.roles[id]
	m.roles[id] = role
	switch role {
	case before:
	case node.CandidateRole:
		return Mark{Candidacy, "runs for election"}
	case node.LeaderRole:
		return Mark{Election, "is elected"}
	}
	return Mark{}
}

// Commits reports whether a server is the first to know that an entry is committed.
func (m *Marker) Commits(index uint64) bool {
	isNew := index > m.committed
	m.committed = max(m.committed, index)
	return isNew
}

// OfEvent returns the mark of an event.
func (m *Marker) OfEvent(e *sim.Event) Mark {
	switch e.Kind {
	case sim.FaultBegan:
		return Mark{Fault, m.names.Replace(e.Note.(sim.Fault).Label())}
	case sim.Crashed:
		return Mark{Crash, "crashes"}
	case sim.Exited:
		return Mark{Crash, fmt.Sprintf("exits: %v", e.Err)}
	case sim.Started:
		restarts := m.booted[e.Machine]
		m.booted[e.Machine] = true
		if restarts {
			return Mark{Restart, "restarts"}
		}
	case sim.Sent:
		if v, ok := e.Message.(node.Voter); ok && v.Votes() {
			return Mark{Vote, "votes for " + m.names.Of(e.Peer)}
		}
	case sim.Noted:
		if mark, ok := e.Note.(node.Mark); ok {
			protocol, text, _ := strings.Cut(string(mark), ": ") // the reader knows the protocol
			return Mark{Note, cmp.Or(text, protocol)}
		}
	}
	return Mark{}
}
