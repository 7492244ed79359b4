package raft

// replaceSnapshot restarts a transfer with the latest snapshot.
//
// The leader starts a transfer as soon as it has compacted an entry that the peer needs, so a peer that
// returns after a long time would first receive an old snapshot (dissertation §5.1). A replacement is
// not replaced again while its first chunk is in flight, because the peer would receive nothing if the
// leader took snapshots faster than it can deliver a chunk.
func (s *Server) replaceSnapshot(p *peer) {
	p.sending = sending{}
	s.startSnapshot(p)
	p.sending.isReplacement = true
}

// missedOldSnapshot reports whether a peer is running, but has missed the first chunk of a snapshot
// that is no longer the latest.
func (s *Server) missedOldSnapshot(p *peer) bool {
	missed := !p.sending.answered && p.sending.overtaken > 0
	return missed && p.sending.index < s.snapshot.index && !p.sending.isReplacement
}

// returnsToObsoleteSnapshot reports whether a response comes from a returning peer that has at most one
// chunk of the snapshot, and would need a newer snapshot afterwards in any case.
func (s *Server) returnsToObsoleteSnapshot(p *peer, m InstallSnapshotReply) bool {
	if p.sending.index >= s.log.base {
		return false // the leader's log still continues from the snapshot
	}
	hasRestarted := m.Received == 0
	isFirstResponse := !p.sending.answered && !p.sending.isReplacement
	isLate := s.env.Now()-p.sending.firstAt >= s.config.ElectionTimeoutMin
	return hasRestarted || (isFirstResponse && isLate)
}
