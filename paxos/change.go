package paxos

import (
	"errors"
	"fmt"

	"quorumlab/node"
	"quorumlab/rsm"
)

// membershipChange is a membership change for which an administrator waits.
type membershipChange struct {
	from node.ID // the administrator; zero if none waits
	id   uint64
	learning
}

// receiveChangeMembership proposes new members. Only one change is in progress at a
// time, and it lasts until its administrator has an answer.
func (s *Server) receiveChangeMembership(from node.ID, m rsm.ChangeMembership) {
	if s.role != leading {
		s.env.Send(from, rsm.AdminReply{ID: m.ID, Status: rsm.NotLeader, Leader: s.expected})
		return
	}
	if m.ID != 0 && s.memberships[0].ID == m.ID {
		if s.change.id < m.ID { // none waits, or only an earlier one
			s.checkChange() // answers the earlier one
			s.change = membershipChange{from: from, id: m.ID}
			s.checkChange()
		}
		return
	}
	underWay, any := s.changeUnderWay()
	if any && underWay == m.ID && (s.change.from == 0 || s.change.id == m.ID) {
		s.change = membershipChange{from: from, id: m.ID}
		return
	}
	if m.ID != 0 && s.change.proposal != nil && s.change.id == m.ID {
		s.change.from = from
		return
	}
	if err := s.validateChange(m, any); err != nil {
		s.env.Send(from, rsm.AdminReply{ID: m.ID, Status: rsm.Refused, Reason: err.Error()})
		return
	}
	s.change = membershipChange{from: from, id: m.ID}
	s.learn(m)
}

// validateChange returns the reason why a membership change must be refused, or nil.
func (s *Server) validateChange(m rsm.ChangeMembership, underWay bool) error {
	switch {
	case s.change.proposal != nil:
		return errors.New("paxos: new servers are still learning for another change")
	case m.ID == 0:
		return errors.New("paxos: ID is 0: a change has to have a number")
	case m.ID < s.memberships[0].ID: // an old copy, which would undo later changes
		return fmt.Errorf("paxos: a later change, number %d, was made already", s.memberships[0].ID)
	case underWay || s.confirming():
		return errors.New("paxos: another change is under way")
	}
	if err := s.config.validateServers(m.Servers); err != nil {
		return err
	}
	known := len(s.roster)
	for _, id := range m.Servers {
		if s.roster.position(id) < 0 {
			known++
		}
	}
	if known > maximumServers+1 {
		return errors.New("paxos: too many servers have come and gone in this ballot: transfer leadership first")
	}
	return nil
}

// changeUnderWay looks for a change that is not in force yet: chosen, proposed,
// inherited or waiting.
func (s *Server) changeUnderWay() (id uint64, found bool) {
	if n := len(s.memberships); n > 1 {
		return s.memberships[n-1].ID, true
	}
	noteChange := func(r rsm.Request) {
		if _, ok := membershipOf(r); ok {
			id, found = r.Sequence, true
		}
	}
	for slot := s.chosen + 1; slot < s.next(); slot++ {
		noteChange(s.slots.at(slot).Request)
	}
	for _, p := range s.inherited {
		noteChange(p.Request)
	}
	for _, r := range s.waiting {
		noteChange(r)
	}
	return id, found
}

// confirming reports whether a change is in force, but its administrator still waits.
func (s *Server) confirming() bool {
	return s.change.from != 0 && s.change.id == s.memberships[0].ID
}

// checkChange reports a change as done once the new members can continue without the
// old ones. For that, they must know that they are the members, because no other server
// could tell them what was chosen. The disks of a majority must hold this, so that
// every quorum has a server that knows it.
func (s *Server) checkChange() {
	m := &s.memberships[0]
	if s.change.from != 0 && s.change.id < m.ID { // inherited from another leader
		s.giveUpChange(fmt.Sprintf("a later change, number %d, was made already", m.ID))
	}
	if !s.confirming() {
		return
	}
	know := 0
	for i, chosen := range s.knows {
		if m.members.has(i) && (i == self || chosen >= m.From-1) {
			know++
		}
	}
	if know > len(m.Servers)/2 {
		s.endChange(rsm.AdminReply{Status: rsm.OK})
	}
}

// endChange answers the administrator once the disk holds what the answer says.
func (s *Server) endChange(reply rsm.AdminReply) {
	if s.change.from != 0 {
		reply.ID = s.change.id
		s.sendWhenDurable(s.change.from, reply)
	}
	s.change = membershipChange{}
}
