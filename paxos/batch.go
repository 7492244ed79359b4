package paxos

import (
	"slices"

	"quorumlab/rsm"
)

// Batching: requests that arrive at the same instant, or while the server is busy, share one write
// to the log and one message to each acceptor. Each still has its own slot.

// enqueue has a request proposed as soon as possible.
func (s *Server) enqueue(r rsm.Request) {
	if len(s.waiting) == cap(s.waiting) {
		s.waiting = slices.Grow(s.waiting, min(16+len(s.slots.proposals), batchRequests)) // most leaders get few requests
	}
	// The array is shared with earlier Accepts, but only the part after theirs is
	// written.
	s.waiting = append(s.waiting, r)
	s.proposeWaiting()
}

// proposeWaiting has a leader propose the waiting requests, now or with the next batch.
func (s *Server) proposeWaiting() {
	switch {
	case s.role != leading:
	case s.config.Batching:
		s.scheduleFlush()
	default:
		s.flushBatch()
	}
}

// scheduleFlush proposes the waiting requests after all messages in the inbox have been
// handled. So requests that arrived together share one message and one write.
func (s *Server) scheduleFlush() {
	if !s.flushing {
		s.flushing = true
		s.env.SetTimer(FlushTimer, 0)
	}
}

// resumeBatch continues with the values that have waited until earlier slots were chosen.
func (s *Server) resumeBatch() {
	if len(s.waiting) > 0 || len(s.inherited) > 0 || s.next() <= s.fillTo {
		s.scheduleFlush()
	}
}

// flushBatch proposes the waiting values, as far as there is room.
func (s *Server) flushBatch() {
	s.flushing = false
	s.startReads() // reads.go
	for n := s.room(); n > 0; n = s.room() {
		values := s.take(n)
		if len(values) == 0 || !s.propose(values) {
			return
		}
	}
}

// takeBatch returns at most n new values: waiting requests, and then no-ops if slots must be
// filled. No value follows a stop.
func (s *Server) takeBatch(n int) []rsm.Request {
	if len(s.waiting) == 0 {
		return s.noOps(s.next(), n)
	}
	values := s.takeWaiting(n)
	if !s.config.Pipelining && s.stopIn <= s.chosen {
		// The next proposal follows only after a round trip, and requests may be waiting
		// again by then. The no-ops would never have their turn.
		values = append(values, s.noOps(s.next()+Slot(len(values)), n-len(values))...)
	}
	return values
}

// takeWaiting returns at most n waiting requests, stamped for the next slots.
func (s *Server) takeWaiting(n int) (values []rsm.Request) {
	n = s.untilStop(s.waiting[:min(n, len(s.waiting))])
	if !s.config.Batching {
		n = 1
	}
	values, s.waiting = s.waiting[:n:n], s.waiting[n:]
	for i := range values {
		values[i] = s.executor.Stamp(values[i], s.epoch(s.next()+Slot(i)))
	}
	if len(s.waiting) < batchRequests && sizeOf(values) > sharedBytes {
		s.waiting = append([]rsm.Request(nil), s.waiting...) // the array would keep these commands until it is full
	}
	return values
}

// sharedBytes is the length up to which proposals share their array with later requests.
const sharedBytes = 16 << 10

// noOps returns at most n no-ops for the slots from first on, as far as these must be filled.
func (s *Server) noOps(first Slot, n int) []rsm.Request {
	return make([]rsm.Request, max(0, min(n, int(s.fillTo)+1-int(first))))
}

// epoch returns the number of the leader's term in office, which is stamped on the commands of a
// slot: first the slot's membership, then the ballot. The ballot alone is not enough.
// The leader of a new membership may have a lower ballot than earlier leaders, if its
// acceptors never heard of those.
func (s *Server) epoch(slot Slot) uint64 {
	return uint64(s.governing(slot).From)<<32 + uint64(s.ballot)
}
