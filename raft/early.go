package raft

import (
	"slices"
	"time"

	"quorumlab/internal/reorder"
	"quorumlab/node"
)

// The reorder buffer is an extension to the paper, and is disabled by Config.NoReorderBuffer.
//
// With pipelining, multiple AppendEntries messages are in flight to a follower and may arrive out
// of order. The follower buffers a message whose predecessor is missing, so that it can continue as
// soon as the predecessor arrives. If the predecessor was probably lost, the follower also reports
// the gap by rejecting the message; package reorder makes that decision. An out-of-order heartbeat
// is always rejected.
//
// If a gap is overdue and fewEarly messages are waiting, the follower rejects later messages without
// buffering them. Without Config.SkipProbes, a rejection stalls the leader's pipeline, so this is
// the only case in which the follower reports the gap. Saved traces depend on that behaviour.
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
// may be merely out of order. It reports whether the response can wait until the gap is filled. If
// not, the caller must reject the message now, even if it was buffered.
func (s *Server) bufferIfEarly(from node.ID, m AppendEntries) bool {
	if m.PrevLogIndex <= s.log.lastIndex() || s.config.NoReorderBuffer {
		return false
	}
	if s.leader != from {
		return false // the server has been out of contact, so the missing entries are not in flight
	}
	now, heartbeat := s.env.Now(), s.config.HeartbeatInterval
	isOverdue := len(s.early) > 0 && reorder.IsOverdue(s.early[0].at, now, heartbeat)
	// An entry that is still missing when it has been committed is late by a whole round trip. A
	// follower that is far behind is catching up, and another report would repeat a large transfer.
	missedCommit := m.LeaderCommit > s.log.lastIndex() && m.LeaderCommit <= s.log.lastIndex()+maxEarly
	isLost := isOverdue || missedCommit
	if isLost && s.config.SkipProbes {
		s.gaps.RecordLoss(now)
	}
	gap := s.log.lastTerm() == m.Term && !s.loss.any()
	givesUp := isOverdue && len(s.early) >= fewEarly
	if !gap || len(m.Entries) == 0 || givesUp || len(s.early) == maxEarly {
		return false
	}
	s.early = append(s.early, earlyMessage{from, now, m})
	return !s.gaps.Report(now, heartbeat)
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
