package paxos

import (
	"time"

	"quorumlab/node"
)

// A server repeats a question until it has the answer, often with every heartbeat. An answer with
// long commands is still under way then. If each copy of the question got another one, these would
// fill the link, and no heartbeat would get through.

// longSent holds the last long answer of each kind to each server.
type longSent map[longKey]longAnswer

type longKey struct {
	to   node.ID
	kind longKind
}

type longKind uint8

const (
	longPromise longKind = iota
	longCatchUp
	longAccept
)

type longAnswer struct {
	subject uint64        // its ballot or first slot
	at      time.Duration // when it was sent
}

// repeatsLong reports whether an answer is long, and has been sent recently. Otherwise, the caller
// sends it now.
func (s *Server) repeatsLong(to node.ID, kind longKind, subject uint64, bytes int) bool {
	if bytes <= batchBytes {
		return false
	}
	key, now := longKey{to, kind}, s.env.Now()
	last, sent := s.longSent[key]
	if since := now - last.at; sent && last.subject == subject && since >= 0 && since < s.config.LeaderTimeoutMax {
		return true
	}
	if s.longSent == nil {
		s.longSent = make(longSent)
	}
	s.longSent[key] = longAnswer{subject, now}
	return false
}
