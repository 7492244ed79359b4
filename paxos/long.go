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

// budget is the number of bytes after which the copies of an answer pause. That of promises is small:
// late values are still of use, but a promise that waits behind old copies misses its ballot.
func (k longKind) budget() int {
	if k == longPromise {
		return 64 << 10
	}
	return batchBytes
}

type longAnswer struct {
	subject uint64        // its ballot or first slot
	at      time.Duration // when the first copy was sent
	bytes   int           // of all copies since
}

// repeatsLong reports whether the recent copies of an answer have used up their budget. Otherwise, the
// caller sends it now.
func (s *Server) repeatsLong(to node.ID, kind longKind, subject uint64, bytes int) bool {
	const mostCopies = 16 // more than the heartbeats of a usual timeout
	if bytes <= kind.budget()/mostCopies {
		return false
	}
	key, now := longKey{to, kind}, s.env.Now()
	answer, sent := s.longSent[key]
	if since := now - answer.at; !sent || answer.subject != subject || since < 0 || since >= s.config.LeaderTimeoutMax {
		answer = longAnswer{subject: subject, at: now}
	}
	if answer.bytes > kind.budget() {
		return true
	}
	if s.longSent == nil {
		s.longSent = make(longSent)
	}
	answer.bytes += bytes
	s.longSent[key] = answer
	return false
}
