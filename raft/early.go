package raft

import (
	"slices"
	"time"

	"quorumlab/node"
)

// The reorder buffer is an extension to the paper, and is disabled by Config.NoReorderBuffer.
//
// With pipelining, multiple AppendEntries messages are in flight to a follower and may arrive out
// of order. If the follower rejected a message whose predecessor was still in flight, the leader
// would retransmit entries that were about to arrive. The follower therefore buffers such messages
// until the gap is filled. If the gap persists for both fewEarly messages and a tenth of the
// heartbeat interval, a message was probably lost, and the follower rejects the next one. A count
// alone would not be enough, because the busier the leader is, the more messages arrive ahead of a
// delayed one. TCP similarly waits for three duplicate acknowledgements (RFC 5681 §3.2) or for a
// timeout (RFC 8985). An out-of-order heartbeat is always rejected.
//
// Buffering is safe only if the follower's log is missing entries but has no conflicting ones. This
// is guaranteed if its last entry is from the leader's term, because the two logs are then
// identical up to that entry (Log Matching).

const (
	fewEarly = 2
	maxEarly = 64 // bounds the buffer's memory usage
)

// earlyMessage is a message that arrived before its predecessor.
type earlyMessage struct {
	from node.ID
	at   time.Duration // arrival time, on the follower's clock
	AppendEntries
}

// bufferIfEarly buffers a message whose entries start beyond the end of the log, provided that it
// appears to be merely out of order. It reports whether the message was buffered.
func (s *Server) bufferIfEarly(from node.ID, m AppendEntries) bool {
	if m.PrevLogIndex <= s.log.lastIndex() || s.config.NoReorderBuffer {
		return false
	}
	if s.leader != from {
		return false // the server has been out of contact, so the missing entries are not in flight
	}
	gap := s.log.lastTerm() == m.Term && !s.loss.any()
	if !gap || len(m.Entries) == 0 || s.gapIsLoss() {
		return false
	}
	s.early = append(s.early, earlyMessage{from, s.env.Now(), m})
	return true
}

// gapIsLoss reports whether the missing message is so late that it should be considered lost.
func (s *Server) gapIsLoss() bool {
	if len(s.early) < fewEarly {
		return false
	}
	waited := s.env.Now() - s.early[0].at
	return len(s.early) == maxEarly || waited < 0 || waited > s.config.HeartbeatInterval/10
}

// receiveBuffered processes the buffered messages whose preceding entries have now arrived.
func (s *Server) receiveBuffered() {
	for i := 0; i < len(s.early); i++ {
		if e := s.early[i]; e.PrevLogIndex <= s.log.lastIndex() {
			s.early = slices.Delete(s.early, i, i+1)
			s.receiveAppendEntries(e.from, e.AppendEntries)
			i = -1 // restart the scan, because this message may have filled the gap for others
		}
	}
}

// dropBuffered discards the buffered messages when the term changes.
func (s *Server) dropBuffered() { s.early = nil }
