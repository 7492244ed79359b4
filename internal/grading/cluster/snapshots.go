package cluster

import "quorumlab/internal/grading/steer"

// adapt measures how often the student's server takes snapshots. If the server takes them less
// often than s suggests, adapt returns a copy of s that records the measured threshold.
func (e *Exercise) adapt(s *Stage, newServer Maker) *Stage {
	if s.Snapshots == 0 {
		return s
	}
	adapted := *s
	// Allow one extra entry, since the student may compare with > instead of >=.
	if own := e.system(s, newServer, nil).ProbeSnapshots(); own.Entries > s.Snapshots+1 || own.Padding > 0 {
		adapted.ownSnapshots = own
	}
	return &adapted
}

// checkCompaction checks that the server compacts its log by taking snapshots.
func (c *checker) checkCompaction(s *Server) error {
	every := max(c.stage.Snapshots, c.stage.ownSnapshots.Entries)
	if c.stage.ownSnapshots.Padding > 0 {
		// The server's snapshot threshold is in bytes and was measured with padded commands, so it
		// takes many more ordinary, short commands to trigger a snapshot.
		every = steer.LargestLimit
	}
	if c.long || every == 0 || s.Now.Applied+1 <= s.Now.First+2*uint64(every) {
		return nil
	}
	return Broken(LogIsCompacted, "%s has applied entry %d, but its log still starts at entry %d; it should take a snapshot every %d entries, or at a custom threshold of at most %d entries or 1 MiB",
		s.Name, s.Now.Applied, s.Now.First, every, steer.LargestLimit)
}
