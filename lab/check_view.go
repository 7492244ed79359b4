package lab

import (
	"quorumlab/internal/worlds/narrator"
	"quorumlab/node"
)

// View describes a server at a moment, in the terms of its protocol.
type View struct {
	Up        bool      `json:"up"`
	Kind      node.Role `json:"kind"`
	Role      string    `json:"role"`
	Reign     uint64    `json:"-"`     // term or ballot; zero is none
	Term      string    `json:"term"`  // the same as text
	First     uint64    `json:"first"` // index in the log; zero if there is no log
	Last      uint64    `json:"last"`
	Committed uint64    `json:"committed"`
	Applied   uint64    `json:"applied"`
}

// Label returns role and term.
func (v View) Label() string {
	if v.Term == "" {
		return v.Role
	}
	return v.Role + ", " + v.Term
}

// viewOf describes a handler. It is nil if the machine is down.
func viewOf(h node.Handler) View {
	if h == nil {
		return View{Role: "down"}
	}
	s := narrator.StatusOf(h)
	return View{
		Up: true, Kind: s.Role, Role: narrator.RoleOf(s), Reign: s.Term, Term: narrator.TermOf(s),
		First: s.First, Last: s.Last, Committed: s.Committed, Applied: s.Applied,
	}
}

// logEntryOf returns the entry at a place between First and Last of a server's view.
func logEntryOf(h node.Handler, index uint64) node.LogEntry {
	if s, ok := h.(node.LogReporter); ok {
		return s.LogEntry(index)
	}
	return node.LogEntry{}
}

// Entry is an entry of a server's log. Two entries at the same place differ if their marks
// differ.
type Entry struct {
	Mark uint64 `json:"-"`    // the term, or the ballot
	Term string `json:"term"` // the same as text
	Text string `json:"text"`
}
