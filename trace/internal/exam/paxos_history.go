package exam

import (
	"cmp"
	"fmt"
	"slices"
)

// historyWork limits the search of checkHistories. Each step costs the number of servers.
const historyWork = 500_000

// checkHistories checks that the values of each slot are possible together. Each may be possible by itself,
// but only with the help of a server that another one needs. If the search gives up, it has no objection.
func (s State) checkHistories(all []proposal) error {
	var slots [][]proposal
	for _, p := range all {
		for len(slots) < p.slot {
			slots = append(slots, nil)
		}
		slots[p.slot-1] = append(slots[p.slot-1], p)
	}
	h := history{goal: s, work: historyWork}
	for i, proposals := range slots {
		values := valuesOf(proposals)
		if len(values) < 2 {
			continue
		}
		// When the last value was first proposed, a majority had none, and each other value was on some disk.
		tooMany := s.Majority()+len(values)-1 > len(s)
		if tooMany || !h.exists(proposals) {
			return impossible(adoptsHighest, "slot %d has %s, but the proposer of one of them must have heard of another", i+1, Join(values, "and"))
		}
	}
	return nil
}

func valuesOf(proposals []proposal) (values []string) {
	for _, p := range proposals {
		values = append(values, p.value)
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// history is a search for the past of a slot, from the lowest ballot to the highest. Before each proposal that
// a disk still holds, it allows any number of ballots that are overwritten by now.
type history struct {
	goal State
	work int // that is left
	seen map[string]bool
	// plain means that no ballot lies between two consecutive numbers.
	plain bool
}

// These stand for the server of a proposal that no disk holds.
const (
	network    = -1 // it is still under way
	arriving   = -2 // it is taken for granted, and reaches every server that still accepts it
	unfinished = -3 // its candidate has yet to get some promises; then it arrives in the same way
)

// acceptance is the value that a server holds at some time. A list of them is sorted by ballot.
type acceptance struct {
	server int
	value  string
}

func (h *history) exists(proposals []proposal) bool {
	slices.SortStableFunc(proposals, func(a, b proposal) int { return cmp.Compare(a.ballot, b.ballot) })
	h.seen = make(map[string]bool)
	return h.continues(nil, proposal{}, proposals)
}

// continues reports whether the remaining proposals can follow the last one.
func (h *history) continues(held []acceptance, last proposal, remaining []proposal) bool {
	h.work -= len(h.goal)
	if len(remaining) == 0 || h.work < 0 {
		return true
	}
	key := fmt.Sprint(len(remaining), held)
	if h.seen[key] {
		return false
	}
	h.seen[key] = true

	next := remaining[0]
	if h.allows(held, next) && h.continues(h.after(held, next), next, remaining[1:]) {
		return true
	}
	if next.ballot == last.ballot {
		return false
	}
	noneBetween := h.plain && next.ballot-last.ballot == BallotOf(1, 0)
	for _, value := range valuesOf(remaining) {
		if noneBetween && value != last.value || !h.allows(held, proposal{server: network, ballot: last.ballot + 1, value: value}) {
			continue
		}
		for _, server := range h.carriers(remaining) {
			if h.continues(accept(held, server, value), last, remaining) {
				return true
			}
		}
	}
	return false
}

// carriers returns the servers that can accept a value without contradicting their disks.
func (h *history) carriers(remaining []proposal) (servers []int) {
	for _, p := range remaining {
		if p.server >= 0 {
			servers = append(servers, p.server)
		}
	}
	return append(servers, h.goal.unspecified()...)
}

// allows reports whether a majority can promise a ballot, and report either nothing, or a value as the highest.
func (h *history) allows(held []acceptance, p proposal) bool {
	if p.server == arriving {
		return true
	}
	mayPromise := func(v Server) bool { return v.Term >= p.ballot || p.server == unfinished && v.Absent == "" }
	promises := len(h.goal.Where(mayPromise))
	for _, a := range slices.Backward(held) {
		if !mayPromise(h.goal[a.server]) {
			continue
		}
		if a.value == p.value {
			break
		}
		promises--
	}
	return promises >= h.goal.Majority()
}

// after returns what the servers hold after a proposal.
func (h *history) after(held []acceptance, p proposal) []acceptance {
	switch p.server {
	case network:
		return held
	case arriving, unfinished:
		for _, server := range h.goal.Receivers(Accept{p.slot, p.ballot, p.value}) {
			held = accept(held, server, p.value)
		}
		return held
	}
	return accept(held, p.server, p.value)
}

func accept(held []acceptance, server int, value string) []acceptance {
	others := slices.DeleteFunc(slices.Clone(held), func(a acceptance) bool { return a.server == server })
	return append(others, acceptance{server, value})
}
