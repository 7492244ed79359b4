package raft

import "quorumlab/node"

// This file contains the accessors that expose a server's state to tests and tools.

// Leads implements node.Leader.
func (s *Server) Leads() (term uint64, leads bool) { return uint64(s.currentTerm), s.role == Leader }

// Leader returns the leader of the current term, or zero if this server doesn't know it.
func (s *Server) Leader() node.ID { return s.leader }

// Role returns the server's current role.
func (s *Server) Role() Role { return s.role }

// Term returns the server's current term, which is zero before the first election.
func (s *Server) Term() Term { return s.currentTerm }

// FirstIndex returns the index of the first entry in the server's log. Earlier entries have been
// compacted into the snapshot.
func (s *Server) FirstIndex() Index { return s.log.base + 1 }

// LastIndex returns the index of the last entry in the server's log, or zero if the log has never
// had any entries.
func (s *Server) LastIndex() Index { return s.log.lastIndex() }

// Entry returns the log entry at index i, which must be between FirstIndex and LastIndex,
// inclusive.
func (s *Server) Entry(i Index) Entry { return *s.log.at(i) }

// CommitIndex returns the highest index that the server knows to be committed.
func (s *Server) CommitIndex() Index { return s.commitIndex }

// LastApplied returns the highest index that the server has applied.
func (s *Server) LastApplied() Index { return s.lastApplied }

// Configuration returns the server's current configuration, which may not be committed yet.
func (s *Server) Configuration() Configuration { return *s.configuration().Configuration }

// Repairing reports whether the server is recovering entries lost to disk corruption. It does not
// vote until the repair is complete.
func (s *Server) Repairing() bool { return s.loss.any() }

// Damaged implements node.DamageReporter.
func (s *Server) Damaged() bool { return s.Repairing() }
