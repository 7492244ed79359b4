package raft

// Thrifty replication: a commit needs only a majority, so a thrifty leader sends new entries
// immediately only to the followers that contributed to its last commit. The other followers,
// called spares, receive entries in batches of maxHeld, at the cost of one message and one sync per
// batch.
//
// The leader sends the spares all outstanding entries if nothing has been committed for
// Config.ThriftyDelay. At that point, either the leader is idle, or a server in the majority
// (possibly the leader's own disk) is slow or has failed, and a spare must take its place. The
// leader also sends all outstanding entries before it takes a snapshot or transfers leadership.

// maxHeld is the number of entries that the leader accumulates before sending them to the followers
// that were not needed for its last commit.
const maxHeld = 16

// thrift holds the leader's state for thrifty replication, which sends new entries immediately only
// to a majority.
type thrift struct {
	released Index // highest index that may be sent to the followers that were not needed for the last commit
	waiting  bool  // whether ThriftyTimer is pending
}

func (s *Server) resetThrift() { s.thrift = thrift{} }

// chooseSpares marks each follower that had not acknowledged the new commitIndex when the leader
// advanced it. The leader does not need these followers for a majority, so it delays their entries
// and sends them in batches.
func (s *Server) chooseSpares() {
	if s.config.ThriftyDelay == 0 {
		return
	}
	for i := range s.peers {
		s.peers[i].spare = s.peers[i].matchIndex < s.commitIndex
	}
	if s.thrift.waiting {
		s.env.SetTimer(ThriftyTimer, s.config.ThriftyDelay)
	}
}

// holdBack returns the index of the last entry that may now be sent to a follower that was not
// needed for the last commit. If it holds any entries back, it sets a timer to send them later.
func (s *Server) holdBack() Index {
	switch last := s.sendable(); {
	case last >= s.thrift.released+maxHeld:
		s.thrift.released = last
	case last > s.thrift.released && !s.thrift.waiting:
		s.thrift.waiting = true
		s.env.SetTimer(ThriftyTimer, s.config.ThriftyDelay)
	}
	return s.thrift.released
}

// release sends all delayed entries to the followers that were not needed for the last commit.
func (s *Server) release() {
	if s.role == Leader && s.thrift.waiting {
		s.thrift = thrift{released: s.sendable()}
		s.replicateAll()
	}
}
