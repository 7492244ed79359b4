package cluster

import "quorumlab/docs/exercises/grading/internal/steer"

// adapt returns a stage for a server that may take its snapshots later than the stage suggests.
func (x *Exercise) adapt(s *Stage, make Maker) *Stage {
	if s.Snapshots == 0 {
		return s
	}
	adapted := *s
	// One more is the difference between > and >=.
	if every := x.system(s, make, nil).ProbeSnapshots(); every > s.Snapshots+1 {
		adapted.ownSnapshots = every
	}
	return &adapted
}

// checkCompaction checks that a server takes snapshots.
func (c *checker) checkCompaction(s *Server) error {
	every := max(c.stage.Snapshots, c.stage.ownSnapshots)
	if c.long || every == 0 || s.Now.Applied+1 <= s.Now.First+2*uint64(every) {
		return nil
	}
	return Broken(LogIsCompacted, "%s has applied entry %d, but its log still begins with entry %d; it should take a snapshot after every %d entries, or after another fixed number up to %d",
		s.Name, s.Now.Applied, s.Now.First, every, steer.LargestLimit)
}
