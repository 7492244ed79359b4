package paxos

import "quorumlab/node"

// repair holds the state of an acceptor that is recovering from disk corruption (Alagappan et al.,
// "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018).
//
// If part of its log is unreadable, an acceptor may have lost values that it had accepted. It must
// not respond to a Prepare as if it had accepted nothing, because a value may have been chosen only
// thanks to its acceptance. Until it is repaired, the acceptor therefore makes no promises and does
// not try to become leader. It continues to accept values, which is always safe, and to catch up.
//
// The acceptor is repaired once it knows the chosen value of every slot in which it may have
// accepted a value. No other server can tell how far those slots extend, because a leader knows
// only the ballots of its own configuration, and the corruption may have affected a later
// configuration. The acceptor therefore stores a ceiling, an upper bound on its accepted slots,
// alongside both copies of its promise. It raises the ceiling by a whole window at a time, so that
// extra writes are rare. As a result, some slots below the ceiling may be empty. On request, the
// leader fills them with at most two windows of no-ops.
type repair struct {
	damaged bool // whether accepted values may be missing
	through Slot // highest slot in which an accepted value may have been lost
}

// raiseCeiling ensures that the acceptor's persistent upper bound on its accepted slots covers
// slot. It must be called before a value is accepted in that slot, and returns false if the disk
// fails.
func (s *Server) raiseCeiling(slot Slot) bool {
	if slot <= s.ceiling {
		return true
	}
	ceiling := slot + Slot(s.config.Window)
	if !s.savePromise(s.promised, ceiling) {
		return false
	}
	s.ceiling = ceiling
	return true
}

// askForRepair makes a corrupted acceptor ask the leader to get a value chosen in every slot that
// the acceptor may have lost.
func (s *Server) askForRepair(leader node.ID) {
	if s.damaged {
		s.env.Send(leader, FillRequest{Through: s.through})
	}
}

// receiveFillRequest makes the leader fill all unused slots up to m.Through with no-ops.
func (s *Server) receiveFillRequest(m FillRequest) {
	if s.role == leading && s.next() <= m.Through {
		s.fillTo = max(s.fillTo, m.Through)
		s.scheduleFlush()
	}
}

// checkRepaired ends the repair once the lost values no longer matter. The acceptor may
// then make promises again.
func (s *Server) checkRepaired() {
	if s.damaged && s.chosen >= s.through && s.write(appendRepaired(s.record[:0])) {
		s.repair = repair{}
		s.env.Note(Repaired)
	}
}
