package raft

import "quorumlab/node"

// Methods to observe a server. The protocol doesn't use them.

// Leads implements node.Leader.
func (s *Server) Leads() (term uint64, leads bool) { return uint64(s.currentTerm), s.role == Leader }

// Leader returns the leader of the current term, or zero if this server doesn't know it.
func (s *Server) Leader() node.ID { return s.leader }

// Role returns the server's current role.
func (s *Server) Role() Role { return s.role }

// Term returns the server's current term, zero before the first election.
func (s *Server) Term() Term { return s.currentTerm }

// FirstIndex returns the index of the first entry in the server's log. Earlier entries
// are in its snapshot.
func (s *Server) FirstIndex() Index { return s.log.base + 1 }

// LastIndex returns the index of the last entry in the server's log, or zero if it
// never had one.
func (s *Server) LastIndex() Index { return s.log.lastIndex() }

// Entry returns the entry at an index from FirstIndex to LastIndex.
func (s *Server) Entry(i Index) Entry { return *s.log.at(i) }

// CommitIndex returns the highest index that the server knows to be committed.
func (s *Server) CommitIndex() Index { return s.commitIndex }

// LastApplied returns the highest index that the server has applied.
func (s *Server) LastApplied() Index { return s.lastApplied }

// Configuration returns the configuration that the server uses.
func (s *Server) Configuration() Configuration { return *s.configuration().Configuration }

// Repairing reports whether the server is being repaired after damage to its disk. It
// doesn't vote meanwhile.
func (s *Server) Repairing() bool { return s.loss.any() }

// Damaged implements node.DamageReporter.
func (s *Server) Damaged() bool { return s.Repairing() }
