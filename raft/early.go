package raft

import (
	"slices"
	"time"

	"quorumlab/node"
)

// The reorder buffer is an extension to the paper, and is disabled by Config.NoReorderBuffer.
//
// With pipelining, multiple AppendEntries messages are in flight to a follower and may arrive out
// of order. The follower buffers a message whose predecessor is missing, so that it can continue as
// soon as the predecessor arrives. It cannot tell whether the predecessor is late or lost, so it
// also reports the gap immediately by rejecting the message. To limit needless retransmissions, it
// then waits a tenth of the heartbeat interval before it reports any gap again. Package paxos
// follows the same rule. An out-of-order heartbeat is always rejected.
//
// Without Config.SkipProbes, a rejection stalls the leader's pipeline, so the follower reports a
// gap only once it has persisted for both fewEarly messages and a tenth of the heartbeat interval.
// Saved traces depend on this behaviour.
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

// gapReport records when a follower last reported a gap while buffering messages.
type gapReport struct {
	sent bool
	at   time.Duration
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
	gap := s.log.lastTerm() == m.Term && !s.loss.any()
	if !gap || len(m.Entries) == 0 || s.stopsBuffering() {
		return false
	}
	s.early = append(s.early, earlyMessage{from, s.env.Now(), m})
	if !s.mustReportGap() {
		return true
	}
	s.reported = gapReport{sent: true, at: s.env.Now()}
	return false
}

// stopsBuffering reports whether the buffer is full or, without Config.SkipProbes, whether the
// missing message is so late that it should be considered lost.
func (s *Server) stopsBuffering() bool {
	if len(s.early) == maxEarly {
		return true
	}
	return !s.config.SkipProbes && len(s.early) >= fewEarly && s.reorderWindowPassed(s.early[0].at)
}

// mustReportGap reports whether the follower should reject a message that it has just buffered.
func (s *Server) mustReportGap() bool {
	if !s.config.SkipProbes {
		return false
	}
	return !s.reported.sent || s.reorderWindowPassed(s.reported.at)
}

// reorderWindowPassed reports whether more than a tenth of the heartbeat interval has passed since
// the given time, or the clock has jumped backwards.
func (s *Server) reorderWindowPassed(since time.Duration) bool {
	waited := s.env.Now() - since
	return waited < 0 || waited > s.config.HeartbeatInterval/10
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
func (s *Server) dropBuffered() {
	s.early = nil
	s.reported = gapReport{}
}
