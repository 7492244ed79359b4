package exam

import (
	"slices"

	"quorumlab/paxos"
)

// Accept is a late Accept message, which a former leader has sent but which has not been delivered
// yet.
type Accept struct {
	Slot   int
	Ballot uint64
	Value  string
}

// LateAccepts returns the Accepts for value in slot that could still be in flight and would change
// some disk, highest ballot first.
func (s State) LateAccepts(slot int, value string) (all []Accept) {
	for _, ballot := range slices.Backward(s.oldBallots()) {
		if a := (Accept{slot, ballot, value}); len(s.Receivers(a)) > 0 && s.MayHaveSent(a) {
			all = append(all, a)
		}
	}
	return all
}

// oldBallots returns, in ascending order, the ballots that appear on the disks, plus one
// representative ballot per server in each gap between them. If the disks use simple integer
// ballots rather than (round, server) pairs, so does the result.
func (s State) oldBallots() []uint64 {
	shown := s.Terms()
	ballots := slices.Clone(shown[1:])
	hasPlain := slices.ContainsFunc(ballots, func(b uint64) bool { return ownerOf(b) < 0 })
	hasOwned := slices.ContainsFunc(ballots, func(b uint64) bool { return ownerOf(b) >= 0 })
	for _, below := range shown {
		if hasPlain {
			ballots = append(ballots, BallotOf(paxos.Ballot(below).Round()+1, 0))
		}
		for server := 0; hasOwned && server < len(s); server++ {
			ballots = append(ballots, ballotAbove(below, server))
		}
	}
	slices.Sort(ballots)
	return slices.DeleteFunc(slices.Compact(ballots), func(b uint64) bool { return b > shown[len(shown)-1] })
}

// ownerOf returns the zero-based index of the server that owns a ballot, or -1 if the ballot is a
// simple integer that names no server.
func ownerOf(ballot uint64) int { return int(paxos.Ballot(ballot).Server()) - 1 }

// BallotOf returns a server's ballot in the given round. Unlike elsewhere in this package, server
// is a one-based ID, and 0 produces a ballot that belongs to no server.
func BallotOf(round uint64, server int) uint64 { return 1000*round + uint64(server) }

// ballotAbove returns the server's lowest ballot that is higher than ballot.
func ballotAbove(ballot uint64, server int) uint64 {
	round := paxos.Ballot(ballot).Round()
	if ownerOf(ballot) >= server || ballot == 0 {
		round++
	}
	return BallotOf(round, server+1)
}

// Receivers returns the available servers that would accept the delayed Accept message a and do not
// already hold it.
func (s State) Receivers(a Accept) []int {
	return s.Where(func(v Server) bool { return v.Absent == "" && v.Term <= a.Ballot && v.Log.At(a.Slot) != a.Ballot })
}

// MayHaveSent reports whether the Accept message a could have been sent in some run that leads to
// the disk contents s. If a's ballot appears on no disk, its leader must have accepted the value
// itself and later overwritten it in a higher ballot.
func (s State) MayHaveSent(a Accept) bool {
	_, ok := s.pastOf(a)
	return ok
}

// pastOf reports whether the Accept message a could have been sent, and returns the past proposals
// that this requires in addition to those still on the disks.
func (s State) pastOf(a Accept) (needed []proposal, ok bool) {
	held := s.proposalsIn(a.Slot)
	if i := slices.IndexFunc(held, func(p proposal) bool { return p.ballot == a.Ballot }); i >= 0 {
		return nil, held[i].value == a.Value
	}
	holders := []int{network}
	if !slices.Contains(s.Terms(), a.Ballot) {
		owner := ownerOf(a.Ballot)
		holders = slices.DeleteFunc(s.Where(func(v Server) bool { return v.Log.At(a.Slot) > a.Ballot }), func(i int) bool {
			return owner >= 0 && owner != i
		})
	}
	for _, holder := range holders {
		h := s.lateHistory(a.Slot, historyWork)
		needed = []proposal{a.at(holder)}
		if h.exists(slices.Concat(held, needed)) && h.work >= 0 {
			return needed, true
		}
	}
	return nil, false
}

// lateHistory prepares a search for past proposals that could explain a delayed Accept message. If
// the disks use simple integer ballots rather than (round, server) pairs, the search is restricted
// to such ballots where possible.
func (s State) lateHistory(slot, work int) history {
	h := history{goal: s.closed(), work: work}
	h.plain = !slices.ContainsFunc(s.Terms(), func(b uint64) bool { return ownerOf(b) >= 0 })
	h.plain = h.plain && h.exists(s.proposalsIn(slot))
	h.work = work
	return h
}

func (a Accept) at(server int) proposal { return proposal{server, a.Slot, a.Ballot, a.Value} }
