package paxos

// Without Config.PromiseFirst, a proposer makes its own promise last. Until it has all the other
// promises that it needs, it continues to accept values from the current leader. It withdraws its
// ballot as soon as it hears from a leader or any acceptor rejects the ballot, so it needs no
// timeout.
//
// The ballot is not on disk during this time, so the proposer may prepare the same ballot again
// after a crash. This is safe, because it never proposes in a ballot before its own promise is
// durable.

// mayWithdraw reports whether the server is preparing a ballot without Config.PromiseFirst, and can
// therefore withdraw it.
func (s *Server) mayWithdraw() bool { return s.role == preparing && !s.config.PromiseFirst }

// promiseLast makes the server promise its own ballot if that promise would complete a quorum.
func (s *Server) promiseLast() {
	if s.needsNoOthers() {
		s.promiseOwnBallot()
	}
}

// outbids reports whether the server should reject m because it is preparing a higher ballot, even
// though it has not promised that ballot yet. A server that is still in its pre-vote yields to a
// proposer that has completed its pre-vote.
func (s *Server) outbids(m Prepare) bool {
	return s.mayWithdraw() && m.Ballot < s.ballot && (m.Trial || !s.trial)
}

// withOwnBallot returns m with Promised set to the ballot that the server is preparing, if it has
// not promised that ballot yet.
func (s *Server) withOwnBallot(m Nack) Nack {
	if s.mayWithdraw() && s.ballot > s.promised {
		m.Promised = s.ballot
		m.Trial = s.trial && m.Ballot >= s.promised
	}
	return m
}
