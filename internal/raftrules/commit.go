package raftrules

import (
	"cmp"
	"slices"

	"quorumlab/node"
)

// commit is a committed entry, with the server that has shown it as committed first.
type commit struct {
	entry *entry // nil if snapshots have hidden it so far
	by    node.ID
	in    uint64 // the term of that server
}

func (c *Checker) committedAt(index uint64) *entry {
	if index == 0 || index > uint64(len(c.committed)) {
		return nil
	}
	return c.committed[index-1].entry
}

// forgetUnannounced is called when a server restarts. A leader may commit an entry while its own write is still
// under way, if all its messages wait for that write. If it crashes then, no other machine has heard of the commit.
func (c *Checker) forgetUnannounced(s *server, kept uint64) {
	s.committed = 0
	if c.isAlone(s) { // its messages may be about earlier writes, and it may even use a term again
		c.announced = min(c.announced, kept)
		c.entries = c.entries[:min(kept, uint64(len(c.entries)))]
	}
	keep := c.announced
	for _, other := range c.servers {
		keep = max(keep, other.committed)
	}
	c.committed = c.committed[:min(keep, uint64(len(c.committed)))]
}

// readCommitted records the entries that a step has committed. An entry that the server applies or puts into a
// snapshot counts as committed too.
func (c *Checker) readCommitted(s *step) {
	status := &s.status
	upTo := max(status.Committed, status.Applied, status.First-1)
	if upTo > status.Last {
		c.violate(StateMachineSafety, s.commitAdvice(limitCommit), "%s commits or applies entry %d, but its log ends with entry %d", s.id, upTo, status.Last)
		upTo = status.Last
	}
	for index := s.committed + 1; index <= upTo; index++ {
		if index > uint64(len(c.committed)) {
			c.committed = append(c.committed, commit{})
		}
		if index < status.First && !s.keepsLeading() {
			continue // the snapshot may have replaced other entries
		}
		switch e, known := s.log[index-1], &c.committed[index-1]; {
		case e == nil:
		case known.entry == nil:
			*known = commit{e, s.id, status.Term}
		case !known.entry.equals(e.LogEntry):
			c.violate(StateMachineSafety, advice{}, "%s commits entry %d (%s), but %s has committed another entry there (%s)", s.id, index, e, known.by, known.entry)
		}
	}
	s.committed = min(max(s.committed, upTo), status.Last)
}

// commitAdvice returns advice for a follower that has committed too much, and none for a leader.
func (s *step) commitAdvice(forFollower advice) advice {
	if s.status.Role == node.LeaderRole {
		return advice{}
	}
	return forFollower
}

// holds reports whether a server has a committed entry, in its log or in its snapshot.
func (s *server) holds(index uint64, e *entry) bool {
	return index < s.status.First || index <= uint64(len(s.log)) && s.log[index-1].equals(e.LogEntry)
}

// checkComplete checks that a leader has the entries, from an index on, that were committed in earlier terms.
func (c *Checker) checkComplete(leader *server, from uint64) {
	term := leader.status.Term
	for index := max(from, leader.status.First); index <= uint64(len(c.committed)); index++ {
		known := c.committed[index-1]
		if known.entry != nil && known.in < term && !leader.holds(index, known.entry) {
			c.violate(LeaderCompleteness, advice{}, "%s is leader of term %d, but lacks entry %d (%s), which %s committed in term %d", leader.id, term, index, known.entry, known.by, known.in)
			return
		}
	}
}

// checkCommit checks a step that is the first to commit the entries from an index on. If the newest of them
// is safe, so are the others, by Log Matching.
func (c *Checker) checkCommit(s *step, from uint64) {
	index := uint64(len(c.committed))
	if e := c.committedAt(index); e != nil && c.config.Rules&Majorities != 0 {
		c.checkSafe(s, index, e)
	}
	for _, other := range c.servers {
		if other.status.Role == node.LeaderRole && other.status.Term > s.status.Term {
			c.checkComplete(other, from)
		}
	}
}

func (c *Checker) checkSafe(s *step, index uint64, e *entry) {
	a := s.commitAdvice(followerCommit)
	var buf [8]node.ID
	if holders := c.appendHolders(buf[:0], index, e); !c.isMajority(holders) {
		c.violate(CommittedOnMajority, a, "%s commits entry %d (%s), but it is only on %s, of %d servers", s.id, index, e, slices.Clone(holders), c.config.Members)
		return
	}
	if s.status.Role == node.LeaderRole && e.Term < s.status.Term {
		a = countOwnTerm
	}
	if winner, voters := c.possibleWinner(index, e); winner != 0 {
		c.violate(NoWinnerLacksCommitted, a, "%s commits entry %d (%s) in term %d, but %s lacks it and can still be elected, by %s", s.id, index, e, s.status.Term, winner, voters)
	}
}

// checkLoss checks that the committed entries are still safe after a server has lost some of its entries.
func (c *Checker) checkLoss(s *step) {
	index := uint64(len(c.committed))
	e := c.committedAt(index)
	if e == nil || c.config.Rules&Majorities == 0 || s.holds(index, e) {
		return
	}
	verb, a := "removes", keepMatching
	if s.restarted {
		verb, a = "restarts without", saveEntries
	}
	by := c.committed[index-1].by
	if holders := c.appendHolders(nil, index, e); !c.isMajority(holders) {
		c.violate(CommittedOnMajority, a, "%s %s entry %d (%s), which %s has committed, so it is only on %s, of %d servers", s.id, verb, index, e, by, holders, c.config.Members)
	} else if winner, voters := c.possibleWinner(index, e); winner != 0 {
		c.violate(NoWinnerLacksCommitted, a, "%s %s entry %d (%s), which %s has committed, so %s can be elected without it, by %s", s.id, verb, index, e, by, winner, voters)
	}
}

func (c *Checker) appendHolders(holders []node.ID, index uint64, e *entry) []node.ID {
	for _, s := range c.members() {
		if s.holds(index, e) {
			holders = append(holders, s.id)
		}
	}
	return holders
}

// possibleWinner returns a server that lacks a committed entry, although its log is up-to-date enough for the
// votes of a majority (§5.4.1). It returns zero if there is none.
func (c *Checker) possibleWinner(index uint64, e *entry) (winner node.ID, voters []node.ID) {
	for _, candidate := range c.members() {
		own, known := c.end(candidate)
		if !known || candidate.holds(index, e) {
			continue
		}
		voters = voters[:0]
		for _, voter := range c.members() {
			if other, known := c.end(voter); known && own.compare(other) >= 0 {
				voters = append(voters, voter.id)
			}
		}
		if c.isMajority(voters) {
			return candidate.id, voters
		}
	}
	return 0, nil
}

// position is the place of an entry.
type position struct{ term, index uint64 }

// compare says which of two logs with these last entries is more up-to-date.
func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.term, other.term), cmp.Compare(p.index, other.index))
}

// end returns the position of a server's last entry. It is unknown if snapshots have always hidden that entry.
func (c *Checker) end(s *server) (p position, known bool) {
	last := uint64(len(s.log))
	if last == 0 {
		return position{}, true
	}
	e := s.log[last-1]
	if last < s.status.First {
		e = c.committedAt(last)
	}
	if e == nil {
		return position{}, false
	}
	return position{e.Term, last}, true
}
