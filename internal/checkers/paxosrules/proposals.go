package paxosrules

import (
	"slices"

	"quorumlab/node"
)

// checkProposal checks a proposal when it first appears in any log.
func (c *Checker) checkProposal(s *step, sl *slot, p proposal) {
	b, earlier := p.ballot(), len(c.violations)
	if other := sl.find(func(a *acceptance) bool { return a.isFirm() && a.ballot() == b }); other != nil {
		c.violate(OneValuePerBallot, advice{}, "%s %s %s in %s with %s, but %s has accepted %s there with the same ballot", s.id, s.verb(b), p, sl, b, other.server, other.proposal)
	}
	if c.checks(MajorityPromises | AdoptsHighest) {
		c.checkPhase1(s, sl, p)
	}
	if chosen := sl.chosen; chosen != nil && b > chosen.ballot() && p.value() != chosen.value() {
		c.violate(ChosenStays, advice{}, "%s %s %s in %s with %s, although %s chose %s with %s", s.id, s.verb(b), p, sl, b, sl.appendAcceptors(nil, *chosen), *chosen, chosen.ballot())
	}
	// These rules constrain the proposer, although an acceptor may be the first to store the proposal.
	for i := earlier; i < len(c.violations); i++ {
		c.violations[i].Subject.Culprit = c.leaders[b]
	}
}

// checkPhase1 checks that the promises for a proposal's ballot allow its value (P2c).
//
// We use what the acceptors had accepted rather than what their promises reported, so a wrong
// report is detected too. The two are otherwise the same, because an acceptor accepts no lower
// ballot once it has promised.
func (c *Checker) checkPhase1(s *step, sl *slot, p proposal) {
	b := p.ballot()
	promisers := c.promisers(b, sl.number)
	switch {
	case c.config.Members == 1:
		promisers = []node.ID{s.id}
	case len(promisers) == 0 && b == c.lowest:
		return // the lowest ballot needs no phase 1, because nothing can have been accepted before it
	case len(c.grants) == 0:
		c.reported.needsPromises = true
		return
	case !c.isMajority(len(promisers)):
		c.violate(MajorityPromises, advice{}, "%s %s %s in %s with %s, which has been promised by %s in a cluster of %d", s.id, s.verb(b), p, sl, b, promisers, c.config.Members)
		return
	}
	// The proposer may use any majority of the promises. Its value is allowed if a majority has
	// accepted nothing between the last ballot that proposed the value and the new ballot.
	var source ballot
	for _, a := range sl.acceptances {
		if a.value() == p.value() {
			source = max(source, a.ballot())
		}
	}
	var highest *acceptance
	allowing := slices.Clone(promisers)
	for i := range sl.acceptances {
		a := &sl.acceptances[i]
		if !a.isFirm() || a.ballot() <= source || a.ballot() >= b || !slices.Contains(promisers, a.server) {
			continue
		}
		allowing = slices.DeleteFunc(allowing, func(id node.ID) bool { return id == a.server })
		if highest == nil || a.ballot() > highest.ballot() {
			highest = a
		}
	}
	if !c.isMajority(len(allowing)) {
		holders := slices.DeleteFunc(sl.appendAcceptors(nil, highest.proposal), func(id node.ID) bool { return !slices.Contains(promisers, id) })
		c.violate(AdoptsHighest, advice{}, "%s %s %s in %s with %s, which %s promised, but %s had accepted %s there with %s", s.id, s.verb(b), p, sl, b, promisers, holders, highest.proposal, highest.ballot())
	}
}

// choose records that a majority has accepted p, and checks that no other value can be chosen.
func (c *Checker) choose(sl *slot, p proposal) {
	if chosen := sl.chosen; chosen != nil {
		if chosen.value() != p.value() {
			c.violate(SingleValue, advice{}, "in %s, %s accepted %s with %s, and %s accepted %s with %s", sl, sl.appendAcceptors(nil, *chosen), *chosen, chosen.ballot(), sl.appendAcceptors(nil, p), p, p.ballot())
		}
		return
	}
	sl.chosen = &p
	if other := sl.find(func(a *acceptance) bool { return a.isFirm() && a.ballot() > p.ballot() && a.value() != p.value() }); other != nil {
		c.violate(ChosenStays, advice{}, "%s choose %s in %s with %s, but %s has accepted %s there with the higher %s", sl.appendAcceptors(nil, p), p, sl, p.ballot(), other.server, other.proposal, other.ballot())
	}
}
