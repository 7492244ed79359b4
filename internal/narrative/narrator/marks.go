package narrator

import (
	"fmt"

	"quorumlab/internal/simulation/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Kind classifies a significant event. The values appear in the player's URLs.
type Kind string

// The kinds of significant events that a Marker reports.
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

// Mark describes a significant event. The zero value indicates that an event is not significant.
type Mark struct {
	Kind Kind
	Text string // a verb phrase for the machine, such as "crashes", or the label of a fault
}

// Marker identifies the significant events in a run. Events must be passed to it in order, and so
// must server states.
type Marker struct {
	names     hosts.Names
	roles     map[node.ID]node.Role
	booted    map[node.ID]bool
	committed uint64
}

// NewMarker returns a Marker for a run that has not started yet.
func NewMarker(names hosts.Names) *Marker {
	return &Marker{names: names, roles: make(map[node.ID]node.Role), booted: make(map[node.ID]bool)}
}

// Resume initialises a server's role and commit index, so that marking can start in the middle of a
// run.
func (m *Marker) Resume(id node.ID, role node.Role, committed uint64) {
	m.roles[id] = role
	m.booted[id] = true
	m.committed = max(m.committed, committed)
}

// OfRole records a server's role after a handler call. It returns a significant event if the server
// has just become a candidate or a leader, and the zero Mark otherwise.
func (m *Marker) OfRole(id node.ID, role node.Role) Mark {
	before := m.roles[id]
	m.roles[id] = role
	switch role {
	case before:
	case node.CandidateRole:
		return Mark{Candidacy, "starts an election"}
	case node.LeaderRole:
		return Mark{Election, "is elected"}
	}
	return Mark{}
}

// Commits records a server's commit index, and reports whether it is the highest that any server
// has reached so far.
func (m *Marker) Commits(index uint64) bool {
	isNew := index > m.committed
	m.committed = max(m.committed, index)
	return isNew
}

// OfEvent classifies and describes a trace event if it is significant, such as a fault, crash or
// vote. Otherwise, it returns the zero Mark.
func (m *Marker) OfEvent(e *sim.Event) Mark {
	switch e.Kind {
	case sim.FaultBegan:
		return Mark{Fault, m.names.Replace(sim.Describe(e.Note.(sim.Fault)).Short)}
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
			return Mark{Note, describeCoverage(mark)}
		}
	}
	return Mark{}
}
