package raft

// Probes: while nextIndex is only a guess, the leader sends one small message at a time. A
// rejection moves nextIndex back, and a success ends the probing. If a probe is lost, the next
// heartbeat repeats it. With Config.SkipProbes, the leader probes only if the logs may conflict.

// startProbes decides whether a new leader waits for the first answers.
func (s *Server) startProbes() {
	s.inherited = s.log.lastIndex()
	for i := range s.peers {
		s.peers[i].probing = !s.config.SkipProbes
	}
}

// probe checks whether the peer's log matches the leader's before nextIndex. The
// message holds at most one entry, because the peer may well reject it. It holds no
// long entry, because every heartbeat repeats it.
func (s *Server) probe(p *peer) {
	switch {
	case p.nextIndex <= s.log.base:
		s.startSnapshot(p)
	case p.nextIndex <= s.sendable() && s.log.at(p.nextIndex).size() <= maxChunkBytes:
		s.sendAppendEntries(p, s.log.from(p.nextIndex, p.nextIndex))
	default:
		s.sendAppendEntries(p, nil)
	}
}

// isGap reports whether a rejection needs no probe. If the peer's log matches up to an entry of
// this term, it can't conflict after that. So a message was lost.
func (s *Server) isGap(p *peer, m AppendEntriesReply) bool {
	return s.config.SkipProbes && p.matchIndex > s.inherited && !p.probing && !m.Lost
}

// resend sends all entries from a gap on.
func (s *Server) resend(p *peer, m AppendEntriesReply) {
	if m.PrevLogIndex < p.resentTo {
		return // the rejected message was sent before the last repetition
	}
	p.nextIndex = max(m.ConflictIndex, p.matchIndex+1)
	s.replicate(p)
	p.resentTo = p.nextIndex - 1
}
