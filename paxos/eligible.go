package paxos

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

// isOutbidByRemoved reports whether a leader is refused because of a removed server's ballot. That
// ballot will have no leader. So this one prepares an even higher ballot at once, because the
// acceptor needs it to take part again.
func (s *Server) isOutbidByRemoved(m Nack) bool {
	return s.role == leading && m.Promised > s.ballot && !s.isMember(m.Promised.Server())
}
