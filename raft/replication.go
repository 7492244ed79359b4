package raft

import "quorumlab/node"

// Log replication (§5.3), as the leader sees it, in the order of its rules in Figure 2. The
// follower's side is in follower.go.

// heartbeatTimeout repeats the heartbeats during idle periods (§5.2).
func (s *Server) heartbeatTimeout() {
	s.beginRound() // reads.go
	s.sendHeartbeats()
	s.checkLearners() // membership.go
}

// sendHeartbeats sends each follower a heartbeat. It prevents elections and carries the
// commit index, and its consistency check finds lost messages (§5.2, §5.3).
func (s *Server) sendHeartbeats() {
	for i := range s.peers {
		s.sendHeartbeat(&s.peers[i])
	}
	s.env.SetTimer(HeartbeatTimer, s.config.HeartbeatInterval)
}

func (s *Server) sendHeartbeat(p *peer) {
	switch {
	case p.getsSnapshot():
		s.continueSnapshot(p) // install.go
	case p.nextIndex <= s.log.base: // compacted since the last message to it
		s.startSnapshot(p)
	case p.probing:
		s.probe(p) // probe.go
	default:
		s.sendAppendEntries(p, nil)
	}
}

// replicate is the rule: if last log index ≥ nextIndex for a follower, send AppendEntries with the
// entries starting at nextIndex (Figure 2). It reports whether it has sent any.
func (s *Server) replicate(p *peer) (sent bool) {
	last := s.lastToSend(p) // pipeline.go
	for last >= p.nextIndex {
		if p.nextIndex <= s.log.base {
			s.startSnapshot(p) // install.go
			break
		}
		entries := s.log.from(p.nextIndex, last)
		s.sendAppendEntries(p, entries)
		p.nextIndex += Index(len(entries)) // without waiting for the answer: see pipeline.go
		sent = true
	}
	return sent
}

func (s *Server) replicateAll() {
	for i := range s.peers {
		s.replicate(&s.peers[i])
	}
}

// replicateOrHeartbeat sends a follower a message now, with entries if there are any.
func (s *Server) replicateOrHeartbeat(p *peer) {
	sent := s.replicate(p)
	if !sent {
		s.sendHeartbeat(p)
	}
}

// sendAppendEntries sends entries that begin at the peer's nextIndex, or none.
func (s *Server) sendAppendEntries(p *peer, entries []Entry) {
	m := AppendEntries{
		Term:         s.currentTerm,
		PrevLogIndex: p.nextIndex - 1,
		PrevLogTerm:  s.log.term(p.nextIndex - 1),
		Entries:      entries,
		LeaderCommit: s.commitIndex,
		Round:        s.reads.round,
	}
	s.env.Send(p.id, s.shared(m)) // pipeline.go
}

func (s *Server) receiveAppendEntriesReply(from node.ID, m AppendEntriesReply) {
	s.observeTerm(m.Term, 0)
	p := s.peer(from)
	if p == nil || s.role != Leader || m.Term != s.currentTerm {
		return // an answer to the leader of an earlier term
	}
	p.active = true            // checkquorum.go
	s.receiveRound(p, m.Round) // reads.go
	switch {
	case p.getsSnapshot():
		// The snapshot has the entries that the follower needs.
	case m.Success:
		s.advanceMatchIndex(p, m)
	default:
		s.backUp(p, m)
	}
}

// advanceMatchIndex is the rule: if successful, update nextIndex and matchIndex for the follower
// (Figure 2).
func (s *Server) advanceMatchIndex(p *peer, m AppendEntriesReply) {
	follower := p.id
	p.probing = false
	if m.MatchIndex > p.matchIndex { // a late reply may have a lower index
		p.matched(m.MatchIndex, s.reads.round)
		p.nextIndex = max(p.nextIndex, p.matchIndex+1)
		if p.matchIndex > s.commitIndex { // otherwise the commit index can't change
			s.advanceCommitIndex()
		}
		s.checkLearners() // membership.go
		s.checkTransfer() // transfer.go
	}
	if p := s.peer(follower); p != nil && s.role == Leader { // a committed change may have removed either
		s.replicate(p)
	}
}

// backUp is the rule: if AppendEntries fails because of log inconsistency, decrement nextIndex
// and retry (Figure 2).
func (s *Server) backUp(p *peer, m AppendEntriesReply) {
	s.detectLoss(p, m) // repair.go
	switch {
	case p.isStale(m):
	case s.isGap(p, m): // probe.go
		s.resend(p, m)
	default:
		p.nextIndex = max(s.decrementedNextIndex(m), p.matchIndex+1)
		s.retry(p)
	}
}

// decrementedNextIndex returns the entry that didn't match, which is one before the nextIndex of the
// rejected message. With FastBackup, it skips the whole conflicting term (end of §5.3).
func (s *Server) decrementedNextIndex(m AppendEntriesReply) Index {
	if s.config.FastBackup {
		return m.ConflictIndex
	}
	return m.PrevLogIndex
}

// retry sends one small message from the new nextIndex on, and no more until it is answered.
func (s *Server) retry(p *peer) {
	p.resentTo = 0
	p.probing = true
	s.probe(p)
}

// isStale reports whether a rejection answers an earlier probe, or a message from before the logs
// matched. Several messages are under way at once, and their answers arrive in any order.
func (p *peer) isStale(m AppendEntriesReply) bool {
	if p.probing && m.PrevLogIndex != p.nextIndex-1 {
		return true
	}
	if !p.probing && m.ConflictIndex == 0 {
		return true // the follower has rejected an earlier term of this leader, and not its log
	}
	return m.PrevLogIndex <= p.matchIndex || m.PrevLogIndex >= p.nextIndex
}
