package cluster

import "quorumlab/internal/grading/steer"

// adapt returns a stage for a server that may take its snapshots later than the stage suggests.
func (e *Exercise) adapt(s *Stage, newServer Maker) *Stage {
	if s.Snapshots == 0 {
		return s
	}
	adapted := *s
	// One more is the difference between > and >=.
	if own := e.system(s, newServer, nil).ProbeSnapshots(); own.Entries > s.Snapshots+1 || own.Padding > 0 {
		adapted.ownSnapshots = own
	}
	return &adapted
}

// checkCompaction checks that a server takes snapshots.
func (c *checker) checkCompaction(s *Server) error {
	every := max(c.stage.Snapshots, c.stage.ownSnapshots.Entries)
	if c.stage.ownSnapshots.Padding > 0 {
		every = steer.LargestLimit // that many short commands are too small for a snapshot
	}
	if c.long || every == 0 || s.Now.Applied+1 <= s.Now.First+2*uint64(every) {
		return nil
	}
	return Broken(LogIsCompacted, "%s has applied entry %d, but its log still begins with entry %d; it should take a snapshot after every %d entries, or at a size of its own, up to %d entries or 1 MiB",
		s.Name, s.Now.Applied, s.Now.First, every, steer.LargestLimit)
}
