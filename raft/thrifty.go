package raft

// A commit needs only a majority. A thrifty leader sends new entries at once only to the followers
// that its last commit needed. The others are spare. They get maxHeld entries together, which costs
// them one message and one sync.
//
// They get all entries when nothing was committed for Config.ThriftyDelay. Either the leader is
// idle then, or a server of the majority is slow or has failed. In that case the next commit needs
// a spare follower, which takes the place of that server. This includes the leader's own disk.
// They also get all entries before the leader takes a snapshot or transfers its leadership.

// maxHeld is the number of entries that spare followers get together.
const maxHeld = 16

// thrift is what a thrifty leader keeps.
type thrift struct {
	released Index // the last entry that spare followers may be sent
	waiting  bool  // ThriftyTimer is set
}

func (s *Server) resetThrift() { s.thrift = thrift{} }

// chooseSpares is called when the leader has advanced the commit index.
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

// holdBack returns the last entry that a spare follower gets now. It makes sure that the follower
// gets the others later.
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

// release sends the spare followers the entries that are held back.
func (s *Server) release() {
	if s.role == Leader && s.thrift.waiting {
		s.thrift = thrift{released: s.sendable()}
		s.replicateAll()
	}
}
