package raft

// majority returns how many servers are a majority. Any two majorities share a server;
// Raft's safety rests on that.
func majority(servers int) int { return servers/2 + 1 }

// member says in which groups of a configuration a server votes.
type member struct{ voters, old bool }

func (m member) any() bool { return m.voters || m.old }

// in reports whether the server votes in Old, or in Voters.
func (m member) in(old bool) bool {
	if old {
		return m.old
	}
	return m.voters
}

// moreReached reports whether a majority of the voters has reached more than a value.
func (s *Server) moreReached(value, own Index) bool {
	count := 0
	if s.votes.voters && own > value {
		count++
	}
	for i := range s.peers {
		if p := &s.peers[i]; p.votes.voters && p.matchIndex > value {
			count++
		}
	}
	return count >= majority(len(s.configuration().Voters))
}

// reached returns the highest value that a majority has reached, in each group of the
// configuration. Own is this server's value, and of returns a peer's.
func (s *Server) reached(own uint64, of func(p *peer) uint64) uint64 {
	c := s.configuration()
	value := s.reachedBy(len(c.Voters), own, of, false)
	if c.Joint() {
		value = min(value, s.reachedBy(len(c.Old), own, of, true))
	}
	return value
}

// reachedBy does the same for one group of the given size: Old or Voters.
func (s *Server) reachedBy(size int, own uint64, of func(p *peer) uint64, old bool) uint64 {
	values := s.values[:0]
	if s.votes.in(old) {
		values = append(values, own)
	}
	for i := range s.peers {
		if p := &s.peers[i]; p.votes.in(old) {
			values = insertSorted(values, of(p))
		}
	}
	s.values = values
	return values[len(values)-majority(size)]
}

// insertSorted adds a value to a sorted slice. For so few values, this is faster than
// sorting them afterwards.
func insertSorted(values []uint64, value uint64) []uint64 {
	i := len(values)
	values = append(values, value)
	for ; i > 0 && values[i-1] > value; i-- {
		values[i] = values[i-1]
	}
	values[i] = value
	return values
}

// majorityGranted reports whether a majority has granted its vote. Own says whether this server
// votes too.
func (s *Server) majorityGranted(own bool) bool {
	vote := uint64(0)
	if own {
		vote = 1
	}
	return s.reached(vote, func(p *peer) uint64 {
		if p.granted {
			return 1
		}
		return 0
	}) == 1
}
