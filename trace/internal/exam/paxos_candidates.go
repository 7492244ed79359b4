package exam

import "slices"

// Candidacy describes a way to get a value accepted in an old ballot whose proposer has not
// completed phase 1 yet. The proposer holds promises from servers that have since promised higher
// ballots, and its Prepare can still reach the remaining servers.
type Candidacy struct {
	// Accepts lists the messages to deliver, ending with the proposer's own Accept. The earlier
	// messages have lower ballots and are delivered to every server that will accept them, so that
	// the proposer learns of the value in phase 1.
	Accepts []Accept
	// Unsure indicates that the search could neither find nor rule out a sequence of past proposals
	// that would let the proposer send its Accept.
	Unsure bool

	needed []proposal // past proposals that must have occurred, in addition to those still on the disks
}

// Last returns the proposer's own Accept.
func (c Candidacy) Last() Accept { return c.Accepts[len(c.Accepts)-1] }

// Candidacies returns the ways in which the proposer of an old ballot could still propose value in
// slot, lowest ballot first. It does not try late Accepts for other values, because they can never
// help.
func (s State) Candidacies(slot int, value string) (all []Candidacy) {
	if chosen := s.Chosen(slot); chosen != "" && chosen != value {
		return nil
	}
	h := s.lateHistory(slot, 4*historyWork)
	shown := s.Terms()
	// earlier lists the ways found so far to get the value accepted in a lower ballot, including
	// Accepts already in flight.
	var earlier []Candidacy
	triedGap := -1 // all ballots between two consecutive known ballots are equivalent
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

// MayYetSend reports whether a proposer could still complete phase 1 of an old ballot and then send
// the Accept message a.
func (s State) MayYetSend(a Accept) bool {
	isOld := a.Ballot <= slices.Max(s.Terms())
	if !isOld || !s.mayStillSend(a) {
		return false
	}
	h := s.lateHistory(a.Slot, 4*historyWork)
	c, ok := h.candidacy(a, nil)
	return ok && !c.Unsure
}

// mayStillSend reports whether the ballot of the Accept message a could still have an active
// proposer that is free to send it. A proposer abandons its ballot when it promises a higher one.
func (s State) mayStillSend(a Accept) bool {
	owner := ownerOf(a.Ballot)
	able := s.Where(func(v Server) bool { return v.Absent == "" && v.Term <= a.Ballot })
	taken := slices.ContainsFunc(s.proposalsIn(a.Slot), func(p proposal) bool { return p.ballot == a.Ballot && p.value != a.Value })
	return !taken && (owner < 0 && len(able) > 0 || slices.Contains(able, owner))
}

// candidacy searches for a sequence of past proposals that lets a proposer complete phase 1 and
// send the Accept message a. If necessary, the lower-ballot Accepts from one element of earlier are
// delivered first.
func (h *history) candidacy(a Accept, earlier []Candidacy) (c Candidacy, ok bool) {
	held := h.goal.proposalsIn(a.Slot)
	own := []proposal{a.at(unfinished)}
	var best []proposal
	if len(earlier) > 0 {
		best = append(best, earlier[len(earlier)-1].Last().at(arriving))
	}
	// Give up early if even the most favourable case fails: the highest lower-ballot Accept is
	// delivered first, and we ignore whether it could have been sent.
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
