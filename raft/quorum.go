package raft

// majority returns the size of the smallest majority of the given number of servers. Raft's safety
// depends on the fact that any two majorities intersect.
func majority(servers int) int { return servers/2 + 1 }

// member records whether a server belongs to a configuration's Voters, its Old voters, or both.
type member struct{ voters, old bool }

func (m member) any() bool { return m.voters || m.old }

// in reports whether the server is in Old (if old is true) or in Voters (otherwise).
func (m member) in(old bool) bool {
	if old {
		return m.old
	}
	return m.voters
}

// moreReached reports whether a majority of Voters has a matchIndex greater than value. own is the
// corresponding index for this server.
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

// reached returns the highest value of a per-server counter, such as matchIndex, that a majority
// has reached, in both halves of a joint configuration. own is this server's value, and the
// function of returns the value for a peer.
func (s *Server) reached(own uint64, of func(p *peer) uint64) uint64 {
	c := s.configuration()
	value := s.reachedBy(len(c.Voters), own, of, false)
	if c.Joint() {
		value = min(value, s.reachedBy(len(c.Old), own, of, true))
	}
	return value
}

// reachedBy returns the highest value of a per-server counter that a majority of one set of voters
// has reached. The set is Configuration.Old if old is true and Configuration.Voters otherwise, and
// size is its length.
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

// insertSorted inserts a value into a sorted slice. For slices this short, insertion is faster than
// sorting afterwards.
func insertSorted(values []uint64, value uint64) []uint64 {
	i := len(values)
	values = append(values, value)
	for ; i > 0 && values[i-1] > value; i-- {
		values[i] = values[i-1]
	}
	values[i] = value
	return values
}

// majorityGranted reports whether a majority has granted its vote. own specifies whether to count
// this server's vote.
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
