package paxos

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// New servers catch up before they become members. Otherwise, the cluster might stall while waiting
// for servers with empty logs (for Raft, see dissertation §4.2.1). A catch-up round ends when the
// new servers have learned every value that was chosen when the round started. A short round shows
// that they can keep up.

// learning tracks the catch-up progress of new servers. The zero value means that no server is
// catching up.
type learning struct {
	proposal *rsm.Request // the membership change to propose afterwards
	learners []node.ID
	round    int
	target   Slot          // slot up to which the new servers must learn in the current round
	began    time.Duration // start of the current round, on the leader's clock
}

// learningTimeouts is the maximum duration of a catch-up round, in leader timeouts.
const learningTimeouts = 10

// learn starts bringing the new servers in a membership change up to date. The change is proposed
// once they have caught up.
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

// startLearning starts a catch-up round.
func (s *Server) startLearning() {
	s.change.round++
	s.change.target, s.change.began = s.chosen, s.env.Now()
}

// checkLearners ends the current round once the new servers have caught up, or aborts the
// membership change if they are too slow.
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

// endLearning proposes the membership change ahead of the pending requests, because an overloaded
// leader may have an unbounded backlog.
func (s *Server) endLearning() {
	r := *s.change.proposal
	s.change.learning = learning{}
	s.enroll()
	s.waiting = slices.Insert(s.waiting, 0, r)
	s.proposeWaiting()
}

// giveUpChange aborts the pending membership change and reports the reason to its administrator.
func (s *Server) giveUpChange(why string) {
	s.endChange(rsm.AdminReply{Status: rsm.Refused, Reason: "paxos: " + why})
	s.enroll()
}
