package exam

import "slices"

// Candidacy is a way to get a value accepted in an old ballot whose candidate has not won yet. The candidate
// holds promises of servers that have moved on since, and its Prepare still reaches the others.
type Candidacy struct {
	// Accepts ends with that of the candidate. The earlier ones have lower ballots, and reach every server that
	// takes them. They let the candidate hear of the value.
	Accepts []Accept
	// Unsure means that the search has neither found a past that allows this, nor ruled it out.
	Unsure bool

	needed []proposal // in a history, besides those on the disks
}

// Last returns the Accept of the candidate.
func (c Candidacy) Last() Accept { return c.Accepts[len(c.Accepts)-1] }

// Candidacies returns the old ballots in which a candidate may yet propose a value for a slot, the lowest first.
// A late Accept for another value never helps, so none is tried.
func (s State) Candidacies(slot int, value string) (all []Candidacy) {
	if chosen := s.Chosen(slot); chosen != "" && chosen != value {
		return nil
	}
	h := s.lateHistory(slot, 4*historyWork)
	shown := s.Terms()
	var earlier []Candidacy // also the Accepts that are under way already
	triedGap := -1          // the ballots of one gap are all alike
	for _, ballot := range s.oldBallots() {
		a := Accept{slot, ballot, value}
		if len(s.Receivers(a)) == 0 {
			continue
		}
		if past, ok := s.pastOf(a); ok {
			earlier = append(earlier, Candidacy{Accepts: []Accept{a}, needed: append(past, a.at(arriving))})
			continue
		}
		gap, isShown := slices.BinarySearch(shown, ballot)
		if !s.mayStillSend(a) || !isShown && gap == triedGap {
			continue
		}
		triedGap = gap
		if c, ok := h.candidacy(a, earlier); ok {
			earlier = append(earlier, c)
			all = append(all, c)
		}
	}
	return all
}

// MayYetSend reports whether a candidate may still win its ballot, and then send a message.
func (s State) MayYetSend(a Accept) bool {
	isOld := a.Ballot <= slices.Max(s.Terms())
	if !isOld || !s.mayStillSend(a) {
		return false
	}
	h := s.lateHistory(a.Slot, 4*historyWork)
	c, ok := h.candidacy(a, nil)
	return ok && !c.Unsure
}

// mayStillSend reports whether the ballot of a message may still have a candidate or leader that is free to send it. A
// server gives its ballot up when it promises a higher one.
func (s State) mayStillSend(a Accept) bool {
	owner := ownerOf(a.Ballot)
	able := s.Where(func(v Server) bool { return v.Absent == "" && v.Term <= a.Ballot })
	taken := slices.ContainsFunc(s.proposalsIn(a.Slot), func(p proposal) bool { return p.ballot == a.Ballot && p.value != a.Value })
	return !taken && (owner < 0 && len(able) > 0 || slices.Contains(able, owner))
}

// candidacy looks for a past in which a candidate may send a message, if necessary after an earlier one.
func (h *history) candidacy(a Accept, earlier []Candidacy) (c Candidacy, ok bool) {
	held := h.goal.proposalsIn(a.Slot)
	own := []proposal{a.at(unfinished)}
	var best []proposal
	if len(earlier) > 0 {
		best = append(best, earlier[len(earlier)-1].Last().at(arriving))
	}
	// No earlier Accept helps more than the highest one does, if it needs no past of its own.
	if !h.exists(slices.Concat(held, best, own)) {
		return Candidacy{}, false
	}
	for _, before := range slices.Concat([]Candidacy{{}}, earlier) {
		needed := slices.Concat(before.needed, own)
		if !before.Unsure && h.exists(slices.Concat(held, needed)) && h.work >= 0 {
			return Candidacy{Accepts: append(slices.Clip(before.Accepts), a), needed: needed}, true
		}
	}
	return Candidacy{Accepts: []Accept{a}, Unsure: true}, true
}
