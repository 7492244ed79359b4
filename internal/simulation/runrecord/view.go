// Package runrecord defines the recordings from which the player and the reports draw a run: a coarse
// [Overview] of the whole run, and a detailed [CloseUp] of some of its events. Package lab records them.
package runrecord

import "quorumlab/node"

// View is a snapshot of a server's role, term and log indexes, named in the terminology of its
// protocol.
type View struct {
	Up        bool      `json:"up"`
	Kind      node.Role `json:"kind"`  // protocol-independent role
	Role      string    `json:"role"`  // display name of the role, or "down"
	Reign     uint64    `json:"-"`     // term or ballot, or zero if there is none
	Term      string    `json:"term"`  // display name of the term or ballot
	First     uint64    `json:"first"` // index of the oldest log entry, or zero if there is no log
	Last      uint64    `json:"last"`
	Committed uint64    `json:"committed"`
	Applied   uint64    `json:"applied"`
}

// Label returns the server's role, followed by its term if it has one.
func (v View) Label() string {
	if v.Term == "" {
		return v.Role
	}
	return v.Role + ", " + v.Term
}

// Entry is an entry in a server's log. Two entries at the same index conflict if their Mark fields
// differ.
type Entry struct {
	Mark uint64 `json:"-"`    // term or ballot of the entry
	Term string `json:"term"` // display name of the term or ballot
	Text string `json:"text"`
}

// LeadersLane is the name of the lane that contains the leader changes in the annotations of a history.
const LeadersLane = "leaders"
