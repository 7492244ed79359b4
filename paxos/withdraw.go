package paxos

// Without Config.PromiseFirst, a proposer makes its own promise last. Until all others that it
// needs have arrived, it continues to accept values from a leader. It withdraws its ballot when it
// hears from one, or when any acceptor refuses. So it needs no timeout.
//
// Its ballot is not on its disk meanwhile, so it may prepare the same one again after a crash. That
// is safe, because it proposes nothing in a ballot before its disk holds its own promise.

// mayWithdraw reports whether the server is such a proposer.
func (s *Server) mayWithdraw() bool { return s.role == preparing && !s.config.PromiseFirst }

// promiseLast makes the server's own promise if no other one is missing.
func (s *Server) promiseLast() {
	if s.needsNoOthers() {
		s.promiseOwnBallot()
	}
}

// outbids reports whether the server refuses a lower ballot than its own, as if it had promised
// that. A server that is still in its trial gives way to one that has finished it.
func (s *Server) outbids(m Prepare) bool {
	return s.mayWithdraw() && m.Ballot < s.ballot && (m.Trial || !s.trial)
}

// withOwnBallot returns a refusal that names the ballot that the server has yet to promise.
func (s *Server) withOwnBallot(m Nack) Nack {
	if s.mayWithdraw() && s.ballot > s.promised {
		m.Promised = s.ballot
		m.Trial = s.trial && m.Ballot >= s.promised
	}
	return m
}
