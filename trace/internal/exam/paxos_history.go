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
}

// network stands for the server of a proposal that is still under way.
const network = -1

// acceptance is the value that a server holds at some time. A list of them is sorted by ballot.
type acceptance struct {
	server int
	value  string
}

func (h *history) exists(proposals []proposal) bool {
	slices.SortStableFunc(proposals, func(a, b proposal) int { return cmp.Compare(a.ballot, b.ballot) })
	h.seen = make(map[string]bool)
	return h.continues(nil, 0, proposals)
}

// continues reports whether the remaining proposals can follow a ballot.
func (h *history) continues(held []acceptance, ballot uint64, remaining []proposal) bool {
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
	if h.allows(held, next.ballot, next.value) && h.continues(accept(held, next.server, next.value), next.ballot, remaining[1:]) {
		return true
	}
	if next.ballot == ballot {
		return false
	}
	for _, value := range valuesOf(remaining) {
		if !h.allows(held, ballot+1, value) {
			continue
		}
		for _, server := range h.carriers(remaining) {
			if h.continues(accept(held, server, value), ballot, remaining) {
				return true
			}
		}
	}
	return false
}

// carriers returns the servers that can accept a value without contradicting their disks.
func (h *history) carriers(remaining []proposal) (servers []int) {
	for _, p := range remaining {
		servers = append(servers, p.server)
	}
	return append(servers, h.goal.leftOut()...)
}

// allows reports whether a majority can promise a ballot, and report either nothing, or a value as the highest.
func (h *history) allows(held []acceptance, ballot uint64, value string) bool {
	promises := len(h.goal.Where(func(v Server) bool { return v.Term >= ballot }))
	for _, a := range slices.Backward(held) {
		if a.server == network || h.goal[a.server].Term < ballot {
			continue
		}
		if a.value == value {
			break
		}
		promises--
	}
	return promises >= h.goal.Majority()
}

func accept(held []acceptance, server int, value string) []acceptance {
	others := slices.DeleteFunc(slices.Clone(held), func(a acceptance) bool { return a.server == server })
	return append(others, acceptance{server, value})
}
