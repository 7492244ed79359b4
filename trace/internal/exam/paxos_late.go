package exam

import (
	"slices"

	"quorumlab/paxos"
)

// Accept is a late message: a former leader has sent it, and it has not arrived yet.
type Accept struct {
	Slot   int
	Ballot uint64
	Value  string
}

// LateAccepts returns the ballots in which a value may have been proposed for a slot, the highest first. They
// include one ballot of each server in each gap between those that the disks show.
func (s State) LateAccepts(slot int, value string) (all []Accept) {
	shown := s.Terms()
	ballots := slices.Clone(shown[1:])
	for _, below := range shown[:len(shown)-1] {
		for server := range s {
			ballots = append(ballots, ballotAbove(below, server))
		}
	}
	slices.Sort(ballots)
	for _, ballot := range slices.Backward(slices.Compact(ballots)) {
		if a := (Accept{slot, ballot, value}); len(s.Receivers(a)) > 0 && s.MayHaveSent(a) {
			all = append(all, a)
		}
	}
	return all
}

// BallotOf returns the ballot of a server in a round. Here servers count from 1, and 0 stands for none.
func BallotOf(round uint64, server int) uint64 { return 1000*round + uint64(server) }

// ballotAbove returns the lowest ballot of a server above another ballot. A plain number is followed by the next.
func ballotAbove(ballot uint64, server int) uint64 {
	b := paxos.Ballot(ballot)
	switch {
	case b.Server() == 0 && ballot > 0:
		return BallotOf(b.Round()+1, 0)
	case int(b.Server()) <= server && ballot > 0:
		return BallotOf(b.Round(), server+1)
	}
	return BallotOf(b.Round()+1, server+1)
}

// Receivers returns the servers whose disks a late message would change.
func (s State) Receivers(a Accept) []int {
	return s.Where(func(v Server) bool { return v.Absent == "" && v.Term <= a.Ballot && v.Log.At(a.Slot) != a.Ballot })
}

// MayHaveSent reports whether some run that leads to the disks has a proposal. If no disk shows its ballot, its
// leader must have accepted it, and a higher ballot since.
func (s State) MayHaveSent(a Accept) bool {
	held := s.proposalsIn(a.Slot)
	if i := slices.IndexFunc(held, func(p proposal) bool { return p.ballot == a.Ballot }); i >= 0 {
		return held[i].value == a.Value
	}
	holders := []int{network}
	if !slices.Contains(s.Terms(), a.Ballot) {
		owner := int(paxos.Ballot(a.Ballot).Server())
		holders = slices.DeleteFunc(s.Where(func(v Server) bool { return v.Log.At(a.Slot) > a.Ballot }), func(i int) bool {
			return owner != 0 && owner != i+1
		})
	}
	return slices.ContainsFunc(holders, func(holder int) bool {
		h := history{goal: s.closed(), work: historyWork}
		exists := h.exists(append(slices.Clone(held), proposal{holder, a.Slot, a.Ballot, a.Value}))
		return exists && h.work >= 0
	})
}
