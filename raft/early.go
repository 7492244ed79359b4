package raft

import (
	"slices"
	"time"

	"quorumlab/node"
)

// The reorder buffer is not in the paper, and Config.NoReorderBuffer switches it off.
//
// With pipelining, several AppendEntries are under way to a follower and can overtake
// one another. If the follower rejected one whose predecessor is still under way, the
// leader would send again what is about to arrive. So the follower keeps such messages
// until the gap before them is closed. If the gap outlasts both fewEarly messages and a
// tenth of the heartbeat interval, something was probably lost, and the next message is
// rejected. A count alone would not do: the busier the leader, the more messages overtake
// a slow one. TCP also waits for three duplicate acknowledgements (RFC 5681 §3.2), or for
// some time (RFC 8985). A heartbeat that arrives early is always rejected.
//
// This is only safe if the follower's log has a gap and no conflict. That is certain if
// the follower's last entry is of the leader's term: then its log equals the leader's
// up to there (Log Matching).

const (
	fewEarly = 2
	maxEarly = 64 // bounds the memory
)

// earlyMessage is a message that arrived before its predecessor.
type earlyMessage struct {
	from node.ID
	at   time.Duration // on the follower's clock
	AppendEntries
}

// bufferIfEarly keeps a message that begins behind the end of the log, if it has only
// arrived too early. It reports whether it kept it.
func (s *Server) bufferIfEarly(from node.ID, m AppendEntries) bool {
	if m.PrevLogIndex <= s.log.lastIndex() || s.config.NoReorderBuffer {
		return false
	}
	if s.leader != from {
		return false // the server was away, and the missing entries are not under way
	}
	gap := s.log.lastTerm() == m.Term && !s.loss.any()
	if !gap || len(m.Entries) == 0 || s.gapIsLoss() {
		return false
	}
	s.early = append(s.early, earlyMessage{from, s.env.Now(), m})
	return true
}

// gapIsLoss reports whether the follower has waited long enough for the missing message.
func (s *Server) gapIsLoss() bool {
	if len(s.early) < fewEarly {
		return false
	}
	waited := s.env.Now() - s.early[0].at
	return len(s.early) == maxEarly || waited < 0 || waited > s.config.HeartbeatInterval/10
}

// receiveBuffered handles the kept messages that now follow the end of the log.
func (s *Server) receiveBuffered() {
	for i := 0; i < len(s.early); i++ {
		if e := s.early[i]; e.PrevLogIndex <= s.log.lastIndex() {
			s.early = slices.Delete(s.early, i, i+1)
			s.receiveAppendEntries(e.from, e.AppendEntries)
			i = -1 // the slice has changed, and this message may have closed the gap for others
		}
	}
}

// dropBuffered forgets the messages of a term that has ended.
func (s *Server) dropBuffered() { s.early = nil }
