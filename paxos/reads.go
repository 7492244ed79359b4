package paxos

import (
	"math"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// ReadMode is a way to answer read-only requests.
type ReadMode uint8

// The read modes, from most to least expensive. All are linearizable.
const (
	// ReadLog sends reads through the log, like every other request.
	ReadLog ReadMode = iota
	// ReadQuorum makes the leader ask a quorum whether its ballot is still the highest.
	// This takes a round of heartbeats and no writes. (It corresponds to Raft's
	// ReadIndex; dissertation §6.4.)
	ReadQuorum
	// ReadLease lets the leader answer at once. After a quorum has answered it, these
	// acceptors refuse promises to others for a while (Config.KeepLeader), so there can
	// be no other leader. This relies on Config.ClockDriftBound.
	ReadLease
)

// read is a waiting read-only request.
type read struct {
	from    node.ID
	request rsm.Request
	slot    Slot   // all slots up to here must be applied first
	round   uint64 // a quorum must have answered this round of heartbeats first
}

// bypassesLog reports whether the server answers a request without a slot.
func (s *Server) bypassesLog(r rsm.Request) bool {
	return r.ReadOnly && s.role == leading && s.config.Reads != ReadLog
}

// receiveRead answers a read-only request on the leader, at once or later. Everything
// chosen before the request arrived is in slots that the leader knows to be chosen, or
// has inherited. No client has been told of a later one.
func (s *Server) receiveRead(from node.ID, r rsm.Request) {
	slot := max(s.chosen, s.inheritedTo)
	if s.config.Reads == ReadLease && s.applied >= slot {
		if s.holdsLease() {
			s.executor.Read(from, r)
			return
		}
		s.env.Note(LeaseExpired)
	}
	// Acceptors may have answered the current round before the request arrived.
	s.reads = append(s.reads, read{from: from, request: r, slot: slot, round: s.heartbeats.round + 1})
	s.scheduleFlush()
}

// startReads begins a round of heartbeats if a read is waiting for it.
func (s *Server) startReads() {
	if n := len(s.reads); n > 0 && s.reads[n-1].round > s.heartbeats.round {
		s.sendHeartbeat(0)
	}
}

// renewReads makes all waiting reads start again after a membership change. The leader
// may only now learn of changes that it had missed. The acceptors that it has asked so
// far may have been replaced long ago. They knew of no higher ballot, while another
// server was leader of a lower one among the new members.
func (s *Server) renewReads() {
	s.heartbeats.leased = false
	for i := range s.reads {
		r := &s.reads[i]
		r.slot, r.round = max(r.slot, s.inheritedTo), s.heartbeats.round+1
	}
	s.scheduleFlush()
}

// answerReads answers the reads that no longer have to wait, oldest first.
func (s *Server) answerReads() {
	if s.preparedTo != allSlots {
		return // some inherited values are not proposed yet
	}
	n := 0
	for n < len(s.reads) && s.reads[n].round <= s.heartbeats.confirmed && s.reads[n].slot <= s.applied {
		s.executor.Read(s.reads[n].from, s.reads[n].request)
		n++
	}
	s.reads = s.reads[n:]
}

// abandonReads redirects the clients of waiting reads.
func (s *Server) abandonReads(leader node.ID) {
	for _, r := range s.reads {
		s.executor.Redirect(r.from, r.request, leader)
	}
}

// holdsLease reports whether the lease rules out a leader with a higher ballot.
// Acceptors that have answered a round received it after it was sent. From then on,
// they refuse promises to others for LeaderTimeoutMin on their own clocks, which may be
// less on the leader's clock.
func (s *Server) holdsLease() bool {
	lasts := time.Duration(math.Floor(float64(s.config.LeaderTimeoutMin) / s.config.ClockDriftBound))
	since := s.env.Now() - s.heartbeats.at
	return s.heartbeats.leased && s.preparedTo == allSlots && since >= 0 && since < lasts
}
