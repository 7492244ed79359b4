package paxosrules

import (
	"slices"

	"quorumlab/node"
)

// proposal is a ballot and a value, as they appear in a server's log. The ballot is zero if the
// slot is empty, or holds a chosen value whose ballot the server does not know.
type proposal struct{ node.LogEntry }

func (p proposal) ballot() ballot { return ballot(p.Term) }

// value returns the string that identifies the proposal's value. It is empty for a no-op.
func (p proposal) value() string {
	if p.Command == "" && p.Name == "" {
		return p.Text
	}
	return p.Command
}

func (p proposal) isEmpty() bool { return p.ballot() == 0 && p.value() == "" && p.Name == "" }

func (p proposal) equals(other proposal) bool {
	return p.Term == other.Term && p.value() == other.value()
}

// acceptance records that a proposal has appeared in a server's log.
type acceptance struct {
	proposal
	server node.ID
	// floor is the lowest ballot for which the server may have acknowledged the same value without
	// our seeing it. The server may store two proposals in one step, or acknowledge a proposal
	// while it keeps a higher one, as the paper's acceptor does.
	floor ballot
	// copied is set if the server may have stored the proposal as a learner or from a promise,
	// rather than as an acceptor. Its ballot may then be arbitrary, so the acceptance can excuse a
	// server but never accuse one.
	copied bool
	lost   bool // the server has restarted without the proposal, or has removed it
}

// isFirm reports whether the server has certainly accepted the proposal and not lost it.
func (a *acceptance) isFirm() bool { return !a.copied && !a.lost }

// slot holds the history of one instance of consensus.
type slot struct {
	number      uint64
	acceptances []acceptance
	// chosen is a proposal with firm acceptances from a majority, or nil. Its value is chosen even
	// if no server ever learns that (§2.2).
	chosen *proposal

	learned  *proposal // the value that servers have applied, or nil if none has been seen
	learners []node.ID // servers that have applied or compacted the slot
	// hidden is set if a server may have accepted, learned and compacted a value within one step,
	// so that the acceptances cannot be counted.
	hidden bool
}

func (c *Checker) slot(number uint64) *slot {
	for uint64(len(c.slots)) < number {
		c.slots = append(c.slots, &slot{number: uint64(len(c.slots) + 1)})
	}
	return c.slots[number-1]
}

// find returns the last acceptance that satisfies is, or nil.
func (sl *slot) find(is func(a *acceptance) bool) *acceptance {
	for i := range slices.Backward(sl.acceptances) {
		if a := &sl.acceptances[i]; is(a) {
			return a
		}
	}
	return nil
}

// isDecided reports whether some value is known to be chosen.
func (sl *slot) isDecided() bool { return sl.chosen != nil || len(sl.learners) > 0 }

// appendAcceptors appends the servers that have firmly accepted p, in the order of their IDs.
func (sl *slot) appendAcceptors(ids []node.ID, p proposal) []node.ID {
	for i := range sl.acceptances {
		if a := &sl.acceptances[i]; a.isFirm() && a.equals(p) {
			ids = append(ids, a.server)
		}
	}
	slices.Sort(ids)
	return ids
}

// hasFirmMajority reports whether a majority has certainly accepted p.
func (c *Checker) hasFirmMajority(sl *slot, p proposal) bool {
	var buf [8]node.ID
	return c.checks(Majorities) && c.isMajority(len(sl.appendAcceptors(buf[:0], p)))
}

// mayHaveMajority reports whether a majority may have accepted value in a single ballot. The server
// assumed, if nonzero, counts as having accepted every proposal.
func (c *Checker) mayHaveMajority(sl *slot, value string, assumed node.ID) bool {
	return sl.find(func(candidate *acceptance) bool {
		if candidate.value() != value {
			return false
		}
		count := 0
		for _, s := range c.servers {
			if s.id == assumed || s.unseen || sl.mayHaveAccepted(s.id, candidate.proposal) {
				count++
			}
		}
		return c.isMajority(count)
	}) != nil
}

func (sl *slot) mayHaveAccepted(id node.ID, p proposal) bool {
	return sl.find(func(a *acceptance) bool {
		return a.server == id && !a.lost && a.floor <= p.ballot() && p.ballot() <= a.ballot() && a.value() == p.value()
	}) != nil
}

// mayBeChosen reports whether a correct learner could already know that value is chosen.
func (c *Checker) mayBeChosen(sl *slot, value string) bool {
	switch {
	case sl.learned != nil:
		return sl.learned.value() == value
	case sl.hidden:
		return true
	case !c.checks(Majorities): // the quorum size is unknown, so one acceptance may be enough
		return sl.find(func(a *acceptance) bool { return a.value() == value }) != nil
	}
	return c.mayHaveMajority(sl, value, 0)
}
