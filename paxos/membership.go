package paxos

import (
	"math"
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Membership is the set of acceptors from a slot on.
type Membership struct {
	From    Slot      `json:"from"` // the first slot to which it applies
	ID      uint64    `json:"id"`   // of the membership change that created it; zero for the initial members
	Servers []node.ID `json:"servers"`
}

// membership is a Membership with the positions of its servers.
type membership struct {
	Membership
	members serverSet // by position in the roster
}

// members is the part of a server that knows the members of the cluster.
//
// The members for each slot are part of the replicated state: a change chosen in slot i
// takes effect in slot i+α (Paxos Made Simple §3). A server may propose in a slot only
// if it knows the values chosen up to α slots before. So it knows the slot's members. α
// is Config.Window, or 1 if a change stops its configuration (stop.go).
type members struct {
	memberships []membership // the membership of the next slot to be chosen, and all later ones
	roster      roster
	peers       []node.ID // the other servers of all memberships
	relieved    Slot      // other servers know the chosen values up to here too
}

const allSlots = math.MaxUint64

// governing returns the membership of a slot that is not known to be chosen.
func (s *Server) governing(slot Slot) *membership {
	for i := len(s.memberships) - 1; i > 0; i-- {
		if s.memberships[i].From <= slot {
			return &s.memberships[i]
		}
	}
	return &s.memberships[0]
}

// isMember reports whether a server belongs to a current or later membership.
func (s *Server) isMember(id node.ID) bool {
	return slices.ContainsFunc(s.memberships, func(m membership) bool { return slices.Contains(m.Servers, id) })
}

// enroll gives every server in the memberships a position in the roster. Existing
// positions don't change.
func (s *Server) enroll() {
	s.peers = nil // a caller may still be using the old slice
	for i := range s.memberships {
		m := &s.memberships[i]
		s.enrollAll(m.Servers)
		m.members = s.roster.set(m.Servers)
	}
	s.enrollAll(s.change.learners)
}

func (s *Server) enrollAll(servers []node.ID) {
	for _, id := range servers {
		if s.roster.position(id) < 0 {
			s.roster = append(s.roster, id)
		}
		if id != s.env.ID() && !slices.Contains(s.peers, id) {
			s.peers = append(s.peers, id)
		}
	}
}

// enrollAnew removes positions that are no longer needed. The server must not be
// preparing or leading a ballot.
func (s *Server) enrollAnew() {
	s.roster = roster{s.env.ID()}
	s.enroll()
}

// startMemberships makes a new leader continue the changes that are already chosen.
func (s *Server) startMemberships() {
	s.fillTo = s.memberships[len(s.memberships)-1].From - 1
	s.knows = make([]Slot, len(s.roster))
	s.updatePrepared()
}

// updatePrepared finds out up to which slot phase 1 is complete. A promise covers all
// slots, but each slot needs the promises of a quorum of its own acceptors.
func (s *Server) updatePrepared() {
	for i := range s.memberships {
		if m := &s.memberships[i]; s.missing(m) > 0 {
			s.preparedTo = m.From - 1
			return
		}
	}
	s.preparedTo = allSlots
}

// applyMembership updates the members after a slot has been applied.
func (s *Server) applyMembership(slot Slot, r rsm.Request) {
	if r.Client == 0 {
		s.learnMembership(slot, r)
	}
	since := s.since()
	s.forgetMemberships()
	if s.since() != since {
		s.voidStopped() // before a snapshot suggests that the value was accepted in the new configuration
	}
}

// learnMembership handles a membership change that was chosen in a slot.
func (s *Server) learnMembership(chosenIn Slot, r rsm.Request) {
	servers, ok := membershipOf(r)
	if !ok {
		return
	}
	s.memberships = append(s.memberships, membership{Membership: Membership{
		From: chosenIn + s.config.lead(), ID: r.Sequence, Servers: servers,
	}})
	if s.config.Reconfiguration == ByWindow { // otherwise it takes effect at once
		s.membershipsChanged()
	}
}

// forgetMemberships drops memberships whose last slot has been applied.
func (s *Server) forgetMemberships() {
	for len(s.memberships) > 1 && s.memberships[1].From <= s.applied+1 {
		s.memberships = slices.Delete(s.memberships, 0, 1)
		s.env.Note(MembershipChanged{Membership: s.memberships[0].Membership})
		s.env.Note(MembersChanged)
		s.membershipsChanged()
		if s.role == leading {
			s.renewReads()
			if s.change.from != 0 {
				s.env.SetTimer(HeartbeatTimer, 0) // to tell the new members
			}
		}
		s.write(appendLearned(s.record[:0], s.applied+1, nil)) // so that a restart doesn't forget it: see checkChange
	}
}

// membershipsChanged makes a leader ask the new acceptors for promises, because they
// may know of proposals in their slots. The leader also fills the slots before the next
// membership with no-ops, after the requests that are waiting.
func (s *Server) membershipsChanged() {
	s.enrollMore()
	if s.role == follower && s.expected != 0 && !s.isMember(s.expected) {
		s.resetElectionTimer()
	}
	if s.role != leading {
		return
	}
	s.fillTo = max(s.fillTo, s.memberships[len(s.memberships)-1].From-1)
	s.inheritAnew()
	s.updatePrepared()
	if s.preparedTo != allSlots {
		s.sendPrepare()
	}
	s.scheduleFlush()
}

// inheritAnew finds out again what to propose from the next slot on, after a new
// promise, or when an existing one begins to count.
func (s *Server) inheritAnew() {
	s.inherited = s.inherit(s.next())
	s.inheritedTo = max(s.inheritedTo, s.next()-1+Slot(len(s.inherited)))
}

// enrollMore adds new servers to the roster and all records.
func (s *Server) enrollMore() {
	s.enroll()
	if s.role == follower {
		return
	}
	for len(s.promises) < len(s.roster) {
		s.promises = append(s.promises, Promise{})
	}
	if s.role == preparing {
		return
	}
	for len(s.heartbeats.answered) < len(s.roster) {
		s.heartbeats.answered = append(s.heartbeats.answered, 0)
		s.reached = append(s.reached, 0)
		s.knows = append(s.knows, 0)
	}
}

// receiveLatePromise handles the promise of an acceptor that the leader asked during
// its ballot, because of a membership change. It doesn't affect slots in which the
// leader has already proposed a value, because a ballot has one value per slot. Other
// late promises are ignored.
func (s *Server) receiveLatePromise(i int, m Promise) {
	if s.preparedTo == allSlots || s.counts(s.promises[i]) {
		return
	}
	if m.Chosen > s.chosen { // under other leaders that this one doesn't know
		s.becomeFollower(0)
		return
	}
	s.promises[i] = m
	s.inheritAnew()
	s.updatePrepared()
	s.renewReads()
	s.flushBatch()
}

// membershipRequest returns the command that changes the members. It has no client, so
// the state machine doesn't apply it. Unlike a no-op, it has content.
func membershipRequest(id uint64, servers []node.ID) rsm.Request {
	var d []byte
	for _, server := range servers {
		d = append(d, byte(server>>8), byte(server))
	}
	return rsm.Request{Sequence: id, Command: d}
}

// membershipOf returns the servers in a membership command. It returns false for other
// commands.
func membershipOf(r rsm.Request) (servers []node.ID, ok bool) {
	if r.Client != 0 || len(r.Command) == 0 || len(r.Command)%2 != 0 {
		return nil, false
	}
	for b := r.Command; len(b) > 0; b = b[2:] {
		servers = append(servers, node.ID(b[0])<<8|node.ID(b[1]))
	}
	return servers, true
}

// announce tells the members up to which slot this server, which was removed, knows the
// chosen values. It may be the only one that knows the new members: if the last leader
// crashed just after they took effect, they may not know it themselves.
func (s *Server) announce() {
	if s.chosen > s.relieved {
		s.broadcast(Known{Chosen: s.chosen})
	}
}

// receiveKnown handles a message about chosen values. If the other server is ahead,
// this one asks it to catch up. If the other is behind, this one tells it so: it may
// not know the members, or may have lost values since it answered. A member also
// answers a server that was removed, which then no longer needs to announce what it
// knows.
func (s *Server) receiveKnown(from node.ID, m Known) {
	if m.Chosen > s.chosen {
		s.askCatchUp(from)
		return
	}
	if !m.Answered && (m.Chosen < s.chosen || s.isMember(s.env.ID()) && !s.isMember(from)) {
		s.sendWhenDurable(from, Known{Chosen: s.chosen, Answered: true}) // the other server will rely on it
	}
	if m.Chosen == s.chosen {
		s.relieved = m.Chosen
	}
}
