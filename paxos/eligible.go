package paxos

import "slices"

// In the paper, any server may run for election. Here, damaged and removed servers may not.

// mayRunForElection reports whether the server may prepare a ballot.
func (s *Server) mayRunForElection() bool { return !s.damaged && s.isMember(s.env.ID()) }

// skipElection handles the election timeout of a server that may not run.
func (s *Server) skipElection() {
	if s.role == preparing { // it has learned of its removal meanwhile
		s.becomeFollower(0)
	}
	s.handedOver = 0
	s.resetElectionTimer()
	s.announce()
}

// mayBeRemoved reports whether a proposer is about to learn of its own removal. The removed servers
// may be a quorum of the old members, and would depose the leader of the new ones for nothing. A proposer
// that may withdraw does so when that leader refuses.
func (s *Server) mayBeRemoved() bool {
	newest := s.memberships[len(s.memberships)-1]
	return s.catchingUp && !slices.Contains(newest.Servers, s.env.ID()) && !s.mayWithdraw()
}

// isOutbidByRemoved reports whether a leader is refused because of a removed server's ballot. That
// ballot will have no leader. So this one prepares an even higher ballot at once, because the
// acceptor needs it to take part again.
func (s *Server) isOutbidByRemoved(m Nack) bool {
	return s.role == leading && m.Promised > s.ballot && !s.isMember(m.Promised.Server())
}
