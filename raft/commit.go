package raft

// advanceCommitIndex implements the leader's commit rule (§5.3, §5.4.2, and the last rule of Figure
// 2): an entry from the leader's current term is committed once a majority stores it. The leader
// counts itself only for entries that are durable on its own disk, which may lag behind the
// followers.
//
// An entry from an earlier term can be stored on a majority and still be overwritten, because a
// server without that entry can win an election if its last entry has a higher term (Figure 8).
// Once an entry from the current term is on a majority, no such server can be elected, so all
// preceding entries are committed too.
func (s *Server) advanceCommitIndex() {
	if !s.moreReached(s.commitIndex, s.journal.durable) {
		return // fast path, taken after most messages and syncs
	}
	// If there is an N > commitIndex with a majority of matchIndex[i] ≥ N, and
	// log[N].term == currentTerm, set commitIndex = N.
	n := s.majorityMatchIndex()
	if n <= s.commitIndex || s.log.term(n) != s.currentTerm {
		return
	}
	s.commit(n)

	s.startReads()     // reads.go
	s.chooseSpares()   // thrifty.go
	s.continueChange() // membership.go
	s.announceCommit() // eager.go
	s.resumeBatch()    // batch.go
}

// majorityMatchIndex returns the highest index that a majority stores.
func (s *Server) majorityMatchIndex() Index {
	return Index(s.reached(uint64(s.journal.durable), func(p *peer) uint64 { return uint64(p.matchIndex) }))
}

// appendNoOp appends an empty entry at the start of the leader's term (§8). A leader does not know
// which entries from earlier terms are committed until it has committed an entry from its own term.
func (s *Server) appendNoOp() {
	if !s.config.SkipNoOp {
		s.appendToLog(s.log.lastIndex()+1, []Entry{{Term: s.currentTerm}})
	}
}

// committedOwnEntry reports whether the leader has committed an entry from its current term. Until
// then, its commitIndex may be out of date (§5.4.2).
func (s *Server) committedOwnEntry() bool { return s.log.term(s.commitIndex) == s.currentTerm }

// commit raises commitIndex, and then follows the rule for all servers: if commitIndex >
// lastApplied, increment lastApplied and apply log[lastApplied] to the state machine (Figure 2).
func (s *Server) commit(index Index) {
	s.commitIndex = max(s.commitIndex, index)
	for s.lastApplied < s.commitIndex {
		s.lastApplied++
		entry := s.log.at(s.lastApplied)
		// update the hash first, because Apply makes the server exit if the state machine's files
		// are unreadable
		s.appliedHash = chainHash(s.appliedHash, entry)
		s.executor.Apply(entry.Request) // on the leader, this also responds to the client
		s.unsaved += len(entry.Request.Command)
	}
	s.considerSnapshot() // snapshot.go
}
