package paxos

import (
	"slices"

	"quorumlab/rsm"
)

// slots stores a server's proposals for a range of consecutive slots, some of which may be holes. A
// proposal with a nonzero ballot was accepted by this server. A proposal with a zero ballot is a
// chosen value that was learned from another server.
type slots struct {
	base      Slot // last slot that has been compacted into a snapshot
	proposals []Proposal

	// touchedFirst and touchedLast delimit the slots written during the current or most recent
	// handler call, so that Invariants does not have to check every slot after every event.
	touchedFirst, touchedLast Slot
}

// at returns the proposal in a slot, or the zero Proposal.
func (s *slots) at(slot Slot) Proposal {
	if slot <= s.base || slot > s.last() {
		return Proposal{}
	}
	return s.proposals[slot-s.base-1]
}

// last returns the last slot with a proposal.
func (s *slots) last() Slot { return s.base + Slot(len(s.proposals)) }

// set stores a proposal in its slot, unless that slot has been compacted.
func (s *slots) set(p Proposal) {
	if p.Slot <= s.base {
		return
	}
	if room := p.Slot - s.base; room > Slot(cap(s.proposals)) {
		s.proposals = slices.Grow(s.proposals, max(int(room)-len(s.proposals), cap(s.proposals)))
	}
	if p.Slot > s.last() {
		s.proposals = s.proposals[:p.Slot-s.base]
	}
	s.proposals[p.Slot-s.base-1] = p
	s.touch(p.Slot)
}

// touch records that a slot was written.
func (s *slots) touch(slot Slot) {
	if s.touchedFirst == 0 {
		s.touchedFirst, s.touchedLast = slot, slot
	}
	s.touchedFirst, s.touchedLast = min(s.touchedFirst, slot), max(s.touchedLast, slot)
}

// setAll stores requests in consecutive slots, all with the same ballot.
func (s *slots) setAll(ballot Ballot, first Slot, requests []rsm.Request) {
	for i, r := range requests {
		s.set(Proposal{Slot: first + Slot(i), Ballot: ballot, Request: r})
	}
}

// discard removes all proposals up to a slot.
func (s *slots) discard(through Slot) {
	if through <= s.base {
		return
	}
	n := copy(s.proposals, s.proposals[min(through-s.base, Slot(len(s.proposals))):])
	clear(s.proposals[n:]) // release the memory of the commands
	s.base, s.proposals = through, s.proposals[:n]
	if n < cap(s.proposals)/8 {
		s.proposals = slices.Clip(slices.Clone(s.proposals)) // shrink an oversized array
	}
}

// forget removes the proposal of a slot.
func (s *slots) forget(slot Slot) {
	if slot > s.base && slot <= s.last() {
		s.proposals[slot-s.base-1] = Proposal{}
		s.touch(slot)
	}
}

// beginCall resets the range of written slots.
func (s *slots) beginCall() { s.touchedFirst, s.touchedLast = 0, 0 }

// after returns a copy of all proposals after a slot.
func (s *slots) after(slot Slot) []Proposal {
	slot = max(slot, s.base)
	if slot >= s.last() {
		return nil
	}
	held := make([]Proposal, 0, s.last()-slot)
	for ; slot < s.last(); slot++ {
		if p := s.at(slot + 1); p.Slot != 0 {
			held = append(held, p)
		}
	}
	return held
}

// bytes returns the total size of the commands in slots first through last.
func (s *slots) bytes(first, last Slot) (bytes int) {
	for slot := first; slot <= last; slot++ {
		bytes += len(s.at(slot).Request.Command)
	}
	return bytes
}

// These constants limit the size of a single message. A larger message could delay heartbeats on
// the same link for so long that the leader would appear to have crashed.
const (
	batchRequests   = 512
	catchUpRequests = 1024
	batchBytes      = 1 << 20
)

// batch returns how many leading requests fit in one message. The result is at least one unless
// requests is empty.
func batch(requests []rsm.Request) int {
	return withinBatchBytes(requests[:min(len(requests), batchRequests)])
}

// withinBatchBytes is like batch, but limits only the size of the requests.
func withinBatchBytes(requests []rsm.Request) int {
	size := 0
	for i := range requests {
		size += rsm.RequestOverhead + len(requests[i].Command)
		if i > 0 && size > batchBytes {
			return i
		}
	}
	return len(requests)
}

// requests returns a copy of the requests in slots first through last, limited to what fits in one
// message. The range must not contain holes.
func (s *slots) requests(first, last Slot) []rsm.Request {
	return s.requestsUpTo(batchRequests, first, last)
}

// requestsUpTo is like requests, but specifies the maximum number of requests.
func (s *slots) requestsUpTo(limit int, first, last Slot) []rsm.Request {
	requests := make([]rsm.Request, 0, min(last+1-first, Slot(limit)))
	for slot := first; slot <= last && len(requests) < limit; slot++ {
		requests = append(requests, s.at(slot).Request)
	}
	return requests[:withinBatchBytes(requests)]
}
