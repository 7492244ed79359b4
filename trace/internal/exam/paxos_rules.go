package exam

import (
	"slices"

	"quorumlab/paxos"
)

// Rules that every reachable Paxos state satisfies, assuming a fixed membership.
const (
	acceptingPromises = "accepting a value in a ballot also promises that ballot"
	oneValue          = "a ballot proposes at most one value per slot (Paxos Made Simple §2.2)"
	chosenStays       = "once a value is chosen, every higher ballot proposes that value (P2b, Paxos Made Simple §2.2)"
	promisedFirst     = "a proposer needs promises from a majority before it proposes (Paxos Made Simple §2.2)"
	adoptsHighest     = "a proposer adopts the reported value with the highest ballot (P2c, Paxos Made Simple §2.2)"
)

// proposal is a value that a server has accepted.
type proposal struct {
	server, slot int
	ballot       uint64
	value        string
}

// CheckPaxos returns an *Impossible error if s violates a rule of Paxos. A state that passes the
// check may still be unreachable.
func CheckPaxos(s State) error {
	return s.checkProposals(s.proposals())
}

func (s State) proposals() (all []proposal) {
	for i, server := range s {
		for j, ballot := range server.Log {
			if ballot != 0 {
				all = append(all, proposal{i, j + 1, ballot, server.Values[j]})
			}
		}
	}
	return all
}

func (s State) proposalsIn(slot int) []proposal {
	return slices.DeleteFunc(s.proposals(), func(p proposal) bool { return p.slot != slot })
}

func (s State) checkProposals(all []proposal) error {
	for _, check := range []func(proposal) error{s.checkConflicts, s.checkPromises, s.checkAdopted} {
		for _, p := range all {
			if err := check(p); err != nil {
				return err
			}
		}
	}
	return s.checkHistories(all)
}

func (s State) checkConflicts(p proposal) error {
	holders := s.Where(func(v Server) bool { return v.Log.At(p.slot) == p.ballot })
	for i, other := range s {
		ballot := other.Log.At(p.slot)
		switch {
		case ballot < p.ballot || other.Values[p.slot-1] == p.value:
		case ballot == p.ballot:
			return impossible(oneValue, "%s have different values for ballot %v in slot %d", Names(p.server, i), paxos.Ballot(ballot), p.slot)
		case len(holders) >= s.Majority():
			return impossible(chosenStays, "%s have chosen %s in slot %d with ballot %v, but %s has %s with ballot %v",
				Names(holders...), p.value, p.slot, paxos.Ballot(p.ballot), Names(i), other.Values[p.slot-1], paxos.Ballot(ballot))
		}
	}
	return nil
}

func (s State) checkPromises(p proposal) error {
	ballot := paxos.Ballot(p.ballot)
	if own := s[p.server].Term; own < p.ballot {
		return impossible(acceptingPromises, "%s has accepted ballot %v, but promised only %v", Names(p.server), ballot, paxos.Ballot(own))
	}
	promised := s.Where(func(v Server) bool { return v.Term >= p.ballot })
	if len(promised) < s.Majority() {
		return impossible(promisedFirst, "%s has accepted ballot %v, but only %s promised that ballot or a higher one", Names(p.server), ballot, Names(promised...))
	}
	return nil
}

// checkAdopted checks P2c by searching for a majority whose promises would have allowed proposal p.
// A server that still holds a value with a lower ballot must have reported that value. The other
// servers may have reported p's own value, from a ballot that has since been overwritten. Such a
// ballot needs a majority too, so the ballots are examined in ascending order.
func (s State) checkAdopted(p proposal) error {
	var earlier []uint64
	for _, v := range s {
		ballot := v.Log.At(p.slot)
		if ballot == 0 || ballot >= p.ballot {
			continue
		}
		if v.Values[p.slot-1] != p.value {
			// p's value can only have been proposed after this ballot; try the very next one, which
			// the most servers have promised.
			ballot++
		}
		earlier = append(earlier, ballot)
	}
	slices.Sort(earlier)
	var highest uint64 // highest ballot so far that could have proposed p's value
	for _, ballot := range append(earlier, p.ballot) {
		allowing := s.Where(func(v Server) bool {
			held := v.Log.At(p.slot)
			return v.Term >= ballot && (held <= highest || held >= ballot)
		})
		taken := slices.ContainsFunc(s, func(v Server) bool { return v.Log.At(p.slot) == ballot && v.Values[p.slot-1] != p.value })
		if len(allowing) >= s.Majority() && !taken {
			highest = ballot
		}
	}
	if highest != p.ballot {
		return impossible(adoptsHighest, "%s has %s with ballot %v in slot %d, but every majority that promised this ballot would have reported a different value",
			Names(p.server), p.value, paxos.Ballot(p.ballot), p.slot)
	}
	return nil
}
