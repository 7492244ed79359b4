package paxos

import "quorumlab/node"

// This file contains the accessors that expose a server's state to tests and tools.

// Leader returns the server that this server believes to be the leader, or zero if it does not
// know.
func (s *Server) Leader() node.ID {
	if s.role == leading {
		return s.env.ID()
	}
	return s.expected
}

// Memberships returns the membership for the next slot to be chosen, followed by any memberships
// that take effect later.
func (s *Server) Memberships() []Membership {
	all := make([]Membership, len(s.memberships))
	for i := range all {
		all[i] = s.memberships[i].Membership
	}
	return all
}

// Preparing reports whether the server is running phase 1 for its own ballot.
func (s *Server) Preparing() bool { return s.role == preparing }

// Promised returns the highest ballot that the server has promised. The server rejects proposals
// with lower ballots.
func (s *Server) Promised() Ballot { return s.promised }

// Chosen returns the highest slot up to which the server knows all chosen values.
func (s *Server) Chosen() Slot { return s.chosen }

// Applied returns the highest slot that the server has applied, and a digest of all commands up to
// that slot.
func (s *Server) Applied() (Slot, uint64) { return s.applied, s.digest }

// First returns the first slot in the server's log. Earlier slots have been compacted into a
// snapshot.
func (s *Server) First() Slot { return s.slots.base + 1 }

// Snapshot returns the last slot covered by the server's latest snapshot, and the encoded snapshot,
// which the caller must not modify. The slot is zero if there is no snapshot.
func (s *Server) Snapshot() (Slot, []byte) { return s.snapshotAt, s.snapshot.Whole() }

// Damaged implements node.DamageReporter. It reports whether the server may have lost accepted
// values to disk corruption.
func (s *Server) Damaged() bool { return s.damaged }

// Last returns the last slot in which the server holds a proposal.
func (s *Server) Last() Slot { return s.slots.last() }

// At returns the proposal that the server most recently accepted in a slot. If the server learned
// the slot's chosen value from another server, the proposal has a zero ballot. If the slot is empty
// or compacted, At returns the zero Proposal.
func (s *Server) At(slot Slot) Proposal { return s.slots.at(slot) }
