package raft

// advanceCommitIndex is the leader's rule for commitment (§5.3, §5.4.2, last rule of
// Figure 2): an entry of the leader's own term is committed once a majority stores it.
// The leader counts itself only up to where its own disk holds the log, which may be
// less than what followers already store.
//
// An entry of an earlier term can be on a majority and still be overwritten: a later
// leader may lack it and win because its last entry has a higher term (Figure 8). Once
// an entry of the current term is on a majority, no such leader can be elected. All
// entries before it are then committed too.
func (s *Server) advanceCommitIndex() {
	if !s.moreReached(s.commitIndex, s.journal.durable) {
		return // a shortcut, as after most messages and syncs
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

// appendNoOp begins a term with an empty entry (§8). A leader doesn't know which entries of
// earlier terms are committed until it has committed one of its own.
func (s *Server) appendNoOp() {
	if !s.config.SkipNoOp {
		s.appendToLog(s.log.lastIndex()+1, []Entry{{Term: s.currentTerm}})
	}
}

// committedOwnEntry reports whether an entry of the leader's own term is committed.
// Before that, the leader doesn't know which entries are committed (§5.4.2).
func (s *Server) committedOwnEntry() bool { return s.log.term(s.commitIndex) == s.currentTerm }

// commit raises commitIndex, and then follows the rule for all servers: if commitIndex >
// lastApplied, increment lastApplied and apply log[lastApplied] to the state machine (Figure 2).
func (s *Server) commit(index Index) {
	s.commitIndex = max(s.commitIndex, index)
	for s.lastApplied < s.commitIndex {
		s.lastApplied++
		entry := s.log.at(s.lastApplied)
		s.appliedHash = chainHash(s.appliedHash, entry) // first, because a state machine exits if it can't read its files
		s.executor.Apply(entry.Request)                 // on the leader, this also responds to the client
		s.unsaved += len(entry.Request.Command)
	}
	s.considerSnapshot() // snapshot.go
}
