package raft

import "time"

// A lost snapshot chunk is retransmitted in place of a heartbeat. This file decides when a chunk counts
// as lost, which the paper leaves open.

// continueSnapshot is called instead of sending a heartbeat during a snapshot transfer. It
// retransmits the current chunk if the peer has not responded within chunkTimeout.
func (s *Server) continueSnapshot(p *peer) {
	if since := s.env.Now() - p.sending.at; since < 0 || since >= s.chunkTimeout(p) {
		if s.journal.parts.OnDisk() && (!p.sending.answered || p.sending.silence >= s.maxSilence()) {
			p.sending = sending{} // a peer that is down must not pin the files of an old snapshot
			s.startSnapshot(p)
			return
		}
		if s.missedOldSnapshot(p) { // install_latest.go
			s.replaceSnapshot(p)
			return
		}
		// This wait counts only at the next timeout, so that a clock jump cannot restart a healthy transfer.
		p.sending.silence += max(since, 0)
		s.sendChunk(p)
		return
	}
	s.env.Send(p.id, AppendEntries{Term: s.currentTerm, Round: s.round}) // an empty message that matches any log
}

// maxSilence returns how long the leader waits for a response to a chunk before it may restart the
// transfer with a newer snapshot.
func (s *Server) maxSilence() time.Duration { return 60 * s.config.ElectionTimeoutMin }

// chunkTimeout returns how long the leader waits for a response before it retransmits a chunk.
//
// On a slow link, an overdue chunk may still be in transit, and a duplicate would delay the next chunk.
// Heartbeats queue behind the chunk, so it was probably lost only if the peer has responded to one of
// them. The leader then waits a little longer, in case the responses were reordered.
func (s *Server) chunkTimeout(p *peer) time.Duration {
	overtaken := p.sending.overtaken
	switch {
	case !s.avoidsDuplicate(p):
		return s.adaptiveTimeout(p)
	case overtaken == 0:
		return s.maxSilence()
	}
	return max(s.config.ElectionTimeoutMin, overtaken+min(overtaken/4, s.config.HeartbeatInterval))
}

// adaptiveTimeout returns the timeout of a chunk that the leader retransmits without evidence of a loss.
//
// If a link needs longer than the timeout for each chunk, duplicates accumulate, and each chunk takes
// longer than the one before, so the timeout adapts to the link. The upper limit allows for two
// retransmissions within maxLearningTimeouts.
func (s *Server) adaptiveTimeout(p *peer) time.Duration {
	return min(max(2*p.sending.previous, s.config.ElectionTimeoutMin), 3*s.config.ElectionTimeoutMax)
}

// smallChunkBytes is the size up to which a duplicate chunk costs less than waiting for a heartbeat.
const smallChunkBytes = 4 << 10

// avoidsDuplicate reports whether the leader waits for evidence of a loss before it retransmits the
// current chunk. A peer that has never responded is probably down, and the leader does not wait for it
// if that would pin the files of an old snapshot.
func (s *Server) avoidsDuplicate(p *peer) bool {
	size := min(s.chunkBytes(p), p.sending.bytes.Len()-p.sending.offset)
	pinsFiles := s.journal.parts.OnDisk() && !p.sending.answered && p.sending.index < s.snapshot.index
	return size > smallChunkBytes && !pinsFiles
}

// noteHeartbeatResponse records a response to a heartbeat during a snapshot transfer. Only a heartbeat
// from a later round is known to have followed the chunk.
func (s *Server) noteHeartbeatResponse(p *peer, round uint64) {
	switch {
	case round <= p.sending.round:
		p.sending.clearAt = s.env.Now()
	case p.sending.overtaken == 0:
		p.sending.overtaken = max(s.env.Now()-p.sending.at, 0)
	}
}
