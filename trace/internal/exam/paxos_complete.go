package exam

import "slices"

// fillTries limits the number of disk combinations that CompletePaxos tries for each slot.
const fillTries = 5000

// CompletePaxos fills in the unspecified parts of s with the minimal contents that make the state
// legal. s must pass CheckPaxos.
func CompletePaxos(s State) State {
	slots := 0
	for _, server := range s {
		slots = max(slots, len(server.Log))
	}
	for slot := 1; slot <= slots && len(s.unspecified()) > 0; slot++ {
		s = s.fillSlot(slot)
	}
	check := func(s State) error { return CheckPaxos(s.closed()) }
	if check(s) != nil { // no valid contents were found for the omitted servers, so keep treating their disks as unknown
		check = CheckPaxos
	}
	return s.lowerTerms(s.Terms(), check)
}

// closed returns a copy of s in which the servers that the user omitted are no longer treated as
// unknown, so that each disk contains exactly what s lists.
func (s State) closed() State {
	s = slices.Clone(s)
	for i := range s {
		s[i].LeftOut = false
	}
	return s
}

// fillSlot adds an accepted value in slot to as few as possible of the servers that the user
// omitted. This is necessary if a later proposer could have learned of that value only from such a
// server.
func (s State) fillSlot(slot int) State {
	typed := s.proposalsIn(slot)
	tries := fillTries
	var fill func(s State, servers []int) State
	fill = func(s State, servers []int) State {
		if len(servers) == 0 {
			tries--
			if s.closed().checkProposals(s.proposalsIn(slot)) != nil {
				return nil
			}
			return s
		}
		for _, p := range typed {
			for _, value := range valuesOf(typed) {
				if tries < 0 {
					return nil
				}
				ballot := p.ballot
				if value != p.value {
					ballot++
				}
				accepted := s.with(servers[0], func(v *Server) { v.accept(slot, ballot, value) })
				if filled := fill(accepted, servers[1:]); filled != nil {
					return filled
				}
			}
		}
		return nil
	}
	unspecified := s.unspecified()
	for n := range len(unspecified) + 1 {
		if filled := fill(s, unspecified[:n]); filled != nil {
			return filled
		}
	}
	return s
}

// accept stores a value in a slot. It copies the log first, because other states share it.
func (s *Server) accept(slot int, ballot uint64, value string) {
	missing := max(slot-len(s.Log), 0)
	s.Log = slices.Concat(s.Log, make(Log, missing))
	s.Values = slices.Concat(s.Values, make([]string, missing))
	s.Log[slot-1] = ballot
	s.Values[slot-1] = value
	s.Term = max(s.Term, ballot)
}
