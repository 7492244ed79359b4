package exam

import "math/bits"

// Quorum is a bare majority, and what its promises report of a slot.
type Quorum struct {
	Servers []int
	Value   string // with the highest ballot; empty if the leader is free
	Ballot  uint64 // of that value
	Gap     bool   // a later slot has a value
}

// Quorums returns every bare majority of the present servers. No new ballot can choose another value than theirs.
// A larger majority reports what one of its parts does. A later leader hears either of a new proposal, which
// has one of these values, or of nothing new.
func (s State) Quorums(slot int) (all []Quorum) {
	present := s.Present()
	for set := range uint(1) << len(present) {
		if bits.OnesCount(set) != s.Majority() {
			continue
		}
		var q Quorum
		for bit, i := range present {
			if set&(1<<bit) == 0 {
				continue
			}
			q.Servers = append(q.Servers, i)
			q.Gap = q.Gap || len(s[i].Log) > slot
			if ballot := s[i].Log.At(slot); ballot > q.Ballot {
				q.Ballot = ballot
				q.Value = s[i].Values[slot-1]
			}
		}
		all = append(all, q)
	}
	return all
}

// Chosen returns the value of a slot if the disks prove that it is chosen, or nothing.
func (s State) Chosen(slot int) string {
	for _, server := range s {
		ballot := server.Log.At(slot)
		holders := s.Where(func(v Server) bool { return v.Log.At(slot) == ballot })
		if ballot == Learned || ballot != 0 && len(holders) >= s.Majority() {
			return server.Values[slot-1]
		}
	}
	return ""
}
