package exam

import "slices"

// fillTries limits the disks that CompletePaxos tries for one slot.
const fillTries = 5000

// CompletePaxos fills in what a state leaves open, with the least that makes it legal. It must pass CheckPaxos.
func CompletePaxos(s State) State {
	slots := 0
	for _, server := range s {
		slots = max(slots, len(server.Log))
	}
	for slot := 1; slot <= slots && len(s.unspecified()) > 0; slot++ {
		s = s.fillSlot(slot)
	}
	check := func(s State) error { return CheckPaxos(s.closed()) }
	if check(s) != nil { // fillSlot has given up
		check = CheckPaxos
	}
	return s.lowerTerms(s.Terms(), check)
}

// closed returns a state in which the servers that were left out hold nothing more than it says.
func (s State) closed() State {
	s = slices.Clone(s)
	for i := range s {
		s[i].LeftOut = false
	}
	return s
}

// fillSlot lets the fewest servers that were left out accept a value. One is needed if only it can have told a
// later proposer of that value.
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

// accept puts a value into a slot. It copies the log, which other states share.
func (s *Server) accept(slot int, ballot uint64, value string) {
	missing := max(slot-len(s.Log), 0)
	s.Log = slices.Concat(s.Log, make(Log, missing))
	s.Values = slices.Concat(s.Values, make([]string, missing))
	s.Log[slot-1] = ballot
	s.Values[slot-1] = value
	s.Term = max(s.Term, ballot)
}
