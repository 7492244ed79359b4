package paxos

import "quorumlab/node"

// If a part of the log can't be read, an acceptor may have lost values that it had
// accepted. It must not answer a Prepare as if it had accepted nothing, because a value
// may be chosen only thanks to its acceptance. But it can be repaired (Alagappan et
// al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). Until then,
// it makes no promises and doesn't try to become leader. It continues to accept values,
// which can do no harm, and catches up.
//
// It is repaired once it knows the chosen value of every slot in which it may have
// accepted one. No other server can tell how far these slots go. A leader only knows
// the ballots of its own configuration, and the damage may have affected a later one.
// So the acceptor saves a ceiling together with its promise, also in two copies: it has
// accepted nothing in higher slots. It raises the ceiling by a whole window at a time,
// so that this rarely costs an extra write. As a result, some slots below the ceiling
// may be empty. On request, the leader fills them with no-ops, at most two windows of
// them.
type repair struct {
	damaged bool // accepted values may be missing
	through Slot // in slots up to here, the ceiling when the damage was found
}

// raiseCeiling raises the ceiling if necessary, before a value is accepted in a slot.
// It returns false if the disk fails.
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

// askForRepair asks the leader to have all slots chosen that a damaged acceptor must learn.
func (s *Server) askForRepair(leader node.ID) {
	if s.damaged {
		s.env.Send(leader, FillRequest{Through: s.through})
	}
}

// receiveFillRequest proposes no-ops up to a slot.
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
