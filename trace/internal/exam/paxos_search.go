package exam

import "math/bits"

// Quorum is a minimal majority, together with what its promises report for one slot.
type Quorum struct {
	Servers []int
	Value   string // reported value with the highest ballot; empty if the leader may propose any value
	Ballot  uint64 // ballot of Value
	Gap     bool   // whether a later slot has a value
}

// Quorums returns every minimal majority of the available servers. These cover all outcomes of any
// number of new ballots: a larger majority reports the same value as one of its subsets, and a
// later leader learns either of a proposal based on one of these quorums, or of nothing new.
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

// Chosen returns the value that the disks prove to be chosen in slot, or "" if there is none.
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
