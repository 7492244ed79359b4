package paxosrules

import (
	"slices"

	"quorumlab/node"
)

// entry is the content of one slot in a server's log.
type entry struct {
	proposal
	binding bool // the server has accepted the proposal, so it must not store a lower ballot
	sends   int  // value of server.sends when the entry appeared
}

// longBacklog is the number of unapplied slots beyond which readLog skips entries that are known to
// hold the chosen value. A lagging server would otherwise make a run take quadratic time.
const longBacklog = 32

// readLog checks the slots that the server had not applied before the step.
func (c *Checker) readLog(s *step) {
	first := max(s.applied+1, s.status.First)
	for uint64(len(s.log)) < max(s.status.Last, s.upTo) {
		s.log = append(s.log, entry{})
	}
	last := uint64(len(s.log))
	skips := !s.restarted && last > s.upTo+longBacklog
	for number := first; number <= last; number++ {
		sl, e := c.slot(number), &s.log[number-1]
		if skips && number > s.upTo && sl.learned != nil && e.Term != 0 && e.value() == sl.learned.value() {
			continue
		}
		if p := s.read(number); !p.equals(e.proposal) {
			c.change(s, sl, p)
		}
		c.checkCovered(s, sl, e)
	}
}

// read returns the content of a slot that has not been compacted.
func (s *server) read(number uint64) proposal {
	if number > s.status.Last {
		return proposal{}
	}
	return proposal{s.reader.LogEntry(number)}
}

// change handles a slot whose content has changed to p.
func (c *Checker) change(s *step, sl *slot, p proposal) {
	e := &s.log[sl.number-1]
	old := *e
	*e = entry{proposal: p, sends: s.sends}
	c.noteEntry(p)
	if stored := s.lastStored(sl, old.proposal); c.isLoss(s, sl, stored, p) {
		c.lose(s, sl, stored, p)
	}
	if p.ballot() == 0 {
		return
	}
	c.noteName(p.ballot(), p.TermName)
	c.noteBallot(p.ballot())
	mayBeLearned := c.mayBeChosen(sl, p.value())
	if !mayBeLearned && !s.restarted && old.binding && p.ballot() < old.ballot() {
		c.violate(PromiseCoversAccepted, keepHighest, "%s replaces %s (%s) in %s with %s from the lower %s", s.id, old.proposal, old.ballot(), sl, p, p.ballot())
	}
	e.binding = !mayBeLearned && !s.mayHaveMerged(sl, p)
	c.accept(s, sl, p, e.binding)
}

// lastStored returns the proposal that a server held in a slot whose entry was old. A chosen value
// without a ballot hides the server's acceptance, which a restart can still lose.
func (s *step) lastStored(sl *slot, old proposal) proposal {
	if !s.restarted || old.ballot() != 0 {
		return old
	}
	if a := sl.find(func(a *acceptance) bool { return a.server == s.id && a.isFirm() }); a != nil {
		return a.proposal
	}
	return old
}

// isLoss reports whether a server that replaces old with p has lost an accepted proposal, as
// opposed to having learned the chosen value.
func (c *Checker) isLoss(s *step, sl *slot, old, p proposal) bool {
	switch {
	case sl.number <= s.upTo || p.ballot() >= old.ballot():
		return false
	case s.restarted:
		return p.isEmpty() || p.ballot() != 0
	}
	return p.isEmpty() && !c.mayBeChosen(sl, "") // a learned no-op may look like an empty slot
}

// mayHaveMerged reports whether the server may have copied p from a promise. Some proposers merge
// the reported proposals into their own logs before they propose the values again.
func (s *step) mayHaveMerged(sl *slot, p proposal) bool {
	isProposer := func(r node.Role) bool { return r == node.CandidateRole || r == node.LeaderRole }
	if !isProposer(s.before.Role) && !isProposer(s.status.Role) {
		return false
	}
	own := ballot(s.status.Term)
	if s.acceptor != nil {
		own = s.promisedIn(sl.number)
	}
	return p.ballot() < own && sl.find(func(a *acceptance) bool { return a.equals(p) }) != nil
}

// accept records that p has appeared in a server's log. If binding is true, the server has accepted
// p as an acceptor, and accept checks that it was allowed to.
func (c *Checker) accept(s *step, sl *slot, p proposal, binding bool) {
	// A committed slot may hold a value that the server merely learned, even if no majority accepted it.
	isCommitted := sl.number <= max(s.status.Committed, s.upTo)
	if binding && !s.restarted && !isCommitted {
		c.checkKept(s, sl, p)
	}
	if sl.find(func(a *acceptance) bool { return a.server == s.id && !a.lost && a.equals(p) }) != nil {
		return
	}
	if binding && sl.find(func(a *acceptance) bool { return a.isFirm() && a.equals(p) }) == nil {
		c.checkProposal(s, sl, p)
	}
	floor := p.ballot()
	if binding && c.checks(messageRules) && !s.leads(p.ballot()) {
		floor = min(floor, s.sentPromise(sl.number))
	}
	sl.acceptances = append(sl.acceptances, acceptance{proposal: p, server: s.id, floor: floor, copied: !binding})
	if binding && c.hasFirmMajority(sl, p) {
		c.choose(sl, p)
	}
}

// lose withdraws a server's acceptances above the ballot of p, which has replaced old. A server may
// lose a proposal that it has not yet acknowledged, so the loss is a violation only if another
// server has relied on that proposal.
func (c *Checker) lose(s *step, sl *slot, old, p proposal) {
	for i := range sl.acceptances {
		if a := &sl.acceptances[i]; a.server == s.id && a.ballot() > p.ballot() {
			a.lost = true
		}
	}
	if sl.chosen != nil && !c.hasFirmMajority(sl, *sl.chosen) {
		sl.chosen = nil
	}
	if s.restarted {
		sl.learners = slices.DeleteFunc(sl.learners, func(id node.ID) bool { return id == s.id })
	}
	if sl.learned == nil || c.checks(Majorities) && c.mayHaveMajority(sl, sl.learned.value(), 0) {
		return
	}
	switch {
	case len(sl.learners) == 0:
		// A server may count its own acceptance before it is durable, provided that it holds back
		// all messages until then. If it crashes first, the decision was never visible.
		sl.learned = nil
	case sl.hidden:
	case s.restarted:
		c.violate(ChosenByMajority, saveResponse, "%s restarts without its acceptance of %s (%s) in %s, so %s has applied a value that no majority stores in the same ballot", s.id, old, old.ballot(), sl, sl.learners[0])
	default:
		c.violate(ChosenByMajority, keepHighest, "%s removes %s (%s) from %s, so %s has applied a value that no majority stores in the same ballot", s.id, old, old.ballot(), sl, sl.learners[0])
	}
}
