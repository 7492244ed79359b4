package replicas

import (
	"slices"

	"quorumlab/node"
)

// Tracker tracks which applied commands can still be lost in a crash. The zero value is ready to
// use.
//
// A server may count its own copy of an entry towards a majority, and apply the entry, while its
// disk is still syncing that copy. This is safe if it delays its messages until the sync completes.
// If the server crashes first, the decision was never visible, and the cluster may decide on a
// different command. A server that responds too early is left to the checks of the client history.
type Tracker struct {
	// Syncing reports whether a server may still be waiting for a disk sync. If it is nil, every
	// command counts as durable when the handler call that applied it ends.
	Syncing func(id node.ID) bool

	booted  []*Replica // replicas created since the last handler call
	running []*Replica // replicas whose servers have not stopped
	durable int        // highest Durable of any replica, including those that have stopped
}

// Replica describes one incarnation of a server's state machine.
type Replica struct {
	Server  node.ID
	Applied int // number of commands applied; updated by the caller
	Durable int // value of Applied when the server last had no pending sync
	Stopped bool
}

// Add returns a new replica, which belongs to the server whose handler is being called.
func (t *Tracker) Add() *Replica {
	r := new(Replica)
	t.booted = append(t.booted, r)
	return r
}

// Update must be called after every call to a server's handler. It marks the server's applied
// commands as durable, unless a sync is pending.
func (t *Tracker) Update(id node.ID) {
	t.assignBooted(id)
	for _, r := range t.running {
		if r.Server == id && r.Durable < r.Applied && (t.Syncing == nil || !t.Syncing(id)) {
			r.Durable = r.Applied
			t.durable = max(t.durable, r.Durable)
		}
	}
}

// Stopped must be called when a server crashes or exits.
func (t *Tracker) Stopped(id node.ID) {
	t.assignBooted(id) // the server may exit while it starts
	t.running = slices.DeleteFunc(t.running, func(r *Replica) bool {
		r.Stopped = r.Server == id
		return r.Stopped
	})
}

// assignBooted records that the replicas created during the current handler call belong to a server.
func (t *Tracker) assignBooted(id node.ID) {
	for _, r := range t.booted {
		r.Server = id
	}
	t.running = append(t.running, t.booted...)
	t.booted = nil
}

// isLost reports whether every replica that applied at least n commands stopped before the nth
// command was durable.
func (t *Tracker) isLost(n int) bool {
	hasApplied := func(r *Replica) bool { return r.Applied >= n }
	return t.durable < n && !slices.ContainsFunc(t.running, hasApplied) && !slices.ContainsFunc(t.booted, hasApplied)
}
