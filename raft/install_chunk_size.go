package raft

import (
	"cmp"
	"time"
)

// Heartbeats queue behind a snapshot chunk. On a slow link, one chunk can therefore end the term of a
// leader whose majority includes the recipient, and would end every later term too. A server that has
// lost its leadership in this way sends smaller chunks to that peer in its later terms.
//
// Only the chunk size adapts. The leader must not count the peer's pre-votes as contact instead: they
// show only that the peer can send, so they would keep a leader in office that can commit nothing.

// chunkBytes returns the maximum size of a chunk for a peer.
func (s *Server) chunkBytes(p *peer) int { return cmp.Or(p.chunkLimit, s.config.SnapshotChunkBytes) }

// maxChunkDelay returns how long a chunk can block a link without causing an election timeout or a
// failed quorum check.
func (s *Server) maxChunkDelay() time.Duration {
	return min(s.config.ElectionTimeoutMin, s.quorumTimeout())
}

// shrinkChunks is called if a peer responds to a chunk after the leader has stepped down. It reduces
// the chunk size if the chunk was slow enough to have ended the term. If the previous chunk was fast, the
// peer has probably been paused instead, and smaller chunks would only add round trips.
func (s *Server) shrinkChunks(p *peer) {
	size := s.chunkBytes(p)
	wasSlow := p.getsSnapshot() && s.env.Now()-p.sending.at >= s.maxChunkDelay()
	followsFastChunk := 0 < p.sending.previous && p.sending.previous < s.maxChunkDelay()
	if wasSlow && !followsFastChunk && size > smallChunkBytes {
		p.chunkLimit = max(size/4, smallChunkBytes)
		p.sending = sending{} // a duplicate response must not reduce the size again
	}
}

// growChunks is called when a peer acknowledges a chunk. The term may have ended for another reason,
// such as a pause, so a reduced size grows while a larger chunk would still be harmless.
//
// The chunk has blocked the link at most since the peer's previous response. The time since the chunk
// was sent would include the round trip, so the size would never recover on a long but fast link. A chunk
// that a heartbeat has overtaken has blocked the link at most until then.
func (s *Server) growChunks(p *peer) {
	blocked := cmp.Or(p.sending.overtaken, s.env.Now()-p.sending.clearAt)
	if p.chunkLimit > 0 && blocked < s.maxChunkDelay()*2/3 {
		p.chunkLimit = min(p.chunkLimit+p.chunkLimit/4, s.config.SnapshotChunkBytes)
	}
}
