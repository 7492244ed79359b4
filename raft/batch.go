package raft

import "quorumlab/rsm"

// Batching (dissertation §10.2.2): requests that arrive at the same instant, or while the server
// is busy, share one write to the journal and one message to each follower.

// enqueue has a request appended as soon as possible.
func (s *Server) enqueue(r rsm.Request) {
	s.batch = append(s.batch, Entry{Term: s.currentTerm, Request: s.executor.Stamp(r, uint64(s.currentTerm))})
	if s.config.Batching {
		s.scheduleFlush()
	} else {
		s.flushBatch()
	}
}

// scheduleFlush has flushBatch called after the messages that are already waiting. Setting
// the timer again would move it behind later messages too. A busy leader would then hold
// back the whole batch until it is idle, and be idle while the batch is replicated.
func (s *Server) scheduleFlush() {
	if !s.flushing {
		s.flushing = true
		s.env.SetTimer(FlushTimer, 0)
	}
}

// resumeBatch continues with the requests that have waited for a commit.
func (s *Server) resumeBatch() {
	if s.batchSize() > 0 {
		s.scheduleFlush()
	}
}

// flushBatch appends the waiting requests, as far as there is room. Waiting reads share their
// messages.
func (s *Server) flushBatch() {
	if s.role != Leader {
		return // it stepped down in between
	}
	readsWait := s.beginReads()
	for i := range s.peers {
		s.peers[i].flushedFrom = s.peers[i].nextIndex
	}
	for n := s.batchSize(); n > 0; n = s.batchSize() {
		s.appendCommands(s.batch[:n])
		s.dropFromBatch(n)
	}
	s.replaceHeartbeat(readsWait)
	s.answerReads() // for a cluster of one server
}

// replaceHeartbeat postpones the next heartbeat if the flush has sent each peer a message. If
// reads wait for a round, the peers that got no entries get a heartbeat now.
func (s *Server) replaceHeartbeat(readsWait bool) {
	for i := range s.peers {
		switch p := &s.peers[i]; {
		case p.nextIndex > p.flushedFrom:
		case readsWait:
			s.sendHeartbeat(p)
		default:
			return
		}
	}
	s.env.SetTimer(HeartbeatTimer, s.config.HeartbeatInterval)
}

// batchSize returns how many of the waiting requests the next message may carry.
func (s *Server) batchSize() int {
	switch {
	case len(s.batch) == 0:
		return 0
	case s.config.Batching:
		return min(len(s.batch), s.room())
	}
	return min(1, s.room())
}

// dropFromBatch removes the oldest waiting requests.
func (s *Server) dropFromBatch(n int) {
	clear(s.batch[:n])
	if n == len(s.batch) {
		s.batch = s.batch[:0] // its memory is used again
		return
	}
	s.batch = s.batch[n:]
}
