package paxos

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// New servers catch up before they become members. Otherwise, the cluster might have to
// wait for servers that still have everything to learn (for Raft, see dissertation
// §4.2.1). A round ends when they know everything that was chosen when it began. A
// short round shows that they can keep up.

// learning is the progress of new servers. The zero value means none.
type learning struct {
	proposal *rsm.Request // the membership change to propose afterwards
	learners []node.ID
	round    int
	target   Slot          // the new servers must know all chosen values up to here
	began    time.Duration // when the round began, on the leader's clock
}

// learningTimeouts is the maximum duration of a round, in leader timeouts.
const learningTimeouts = 10

// learn lets the new servers of a change catch up. The change is proposed afterwards.
func (s *Server) learn(m rsm.ChangeMembership) {
	r := membershipRequest(m.ID, m.Servers)
	s.change.proposal = &r
	for _, id := range m.Servers {
		if !s.isMember(id) && s.config.LearningRounds > 0 {
			s.change.learners = append(s.change.learners, id)
		}
	}
	if len(s.change.learners) == 0 {
		s.endLearning()
		return
	}
	s.enrollMore()
	s.startLearning()
	s.sendHeartbeat(0)
}

// startLearning begins a round.
func (s *Server) startLearning() {
	s.change.round++
	s.change.target, s.change.began = s.chosen, s.env.Now()
}

// checkLearners ends a round when the new servers have caught up, and gives up if they
// are too slow.
func (s *Server) checkLearners() {
	if len(s.change.learners) == 0 {
		return
	}
	learning := slices.ContainsFunc(s.change.learners, func(id node.ID) bool {
		return s.knows[s.roster.position(id)] < s.change.target
	})
	took := s.env.Now() - s.change.began
	switch {
	case learning && took <= learningTimeouts*s.config.LeaderTimeoutMax:
		// The round continues.
	case learning:
		s.giveUpChange("the new servers do not learn")
	case took <= s.config.LeaderTimeoutMin:
		s.endLearning()
	case s.change.round >= s.config.LearningRounds:
		s.giveUpChange("the new servers are too slow to catch up")
	default:
		s.startLearning()
	}
}

// endLearning proposes the change before the waiting requests, of which an overloaded
// leader has any number.
func (s *Server) endLearning() {
	r := *s.change.proposal
	s.change.learning = learning{}
	s.enroll()
	s.waiting = slices.Insert(s.waiting, 0, r)
	s.proposeWaiting()
}

// giveUpChange gives up a change.
func (s *Server) giveUpChange(why string) {
	s.endChange(rsm.AdminReply{Status: rsm.Refused, Reason: "paxos: " + why})
	s.enroll()
}
