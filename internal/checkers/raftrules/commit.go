package raftrules

import (
	"cmp"
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// commit records a committed entry and the first server that reported it as committed.
type commit struct {
	entry *entry // nil if the entry has so far only been seen in snapshots
	by    node.ID
	in    uint64 // that server's term at the time
}

func (c *Checker) committedAt(index uint64) *entry {
	if index == 0 || index > uint64(len(c.committed)) {
		return nil
	}
	return c.committed[index-1].entry
}

// forgetUnannounced is called when a server restarts, and forgets any commits that no other machine
// could have observed. A leader may commit an entry before its own write is durable, provided that
// it holds back all messages until then. If it crashes first, the commit was never visible.
func (c *Checker) forgetUnannounced(s *server, kept uint64) {
	s.committed = 0
	// in a one-server cluster, a message doesn't imply that all entries are durable, and a term may
	// be reused
	if c.isAlone(s) {
		c.announced = min(c.announced, kept)
		c.entries = c.entries[:min(kept, uint64(len(c.entries)))]
	}
	keep := c.announced
	for _, other := range c.servers {
		keep = max(keep, other.committed)
	}
	c.committed = c.committed[:min(keep, uint64(len(c.committed)))]
}

// readCommitted records the entries that a server committed during a handler call, and checks that
// no server committed different entries at the same indexes. An entry that the server has applied
// or included in a snapshot is also treated as committed.
func (c *Checker) readCommitted(s *step) {
	status := &s.status
	upTo := max(status.Committed, status.Applied, status.First-1)
	if upTo > status.Last {
		c.violate(StateMachineSafety, s.commitAdvice(limitCommit), "%s commits or applies entry %d, but its last log index is %d", s.id, blame.Index(upTo), blame.Index(status.Last))
		upTo = status.Last
	}
	for index := s.committed + 1; index <= upTo; index++ {
		if index > uint64(len(c.committed)) {
			c.committed = append(c.committed, commit{})
		}
		if index < status.First && !s.keepsLeading() {
			continue // the index is covered by a snapshot, whose entries may differ from those that we recorded in s.log
		}
		switch e, known := s.log[index-1], &c.committed[index-1]; {
		case e == nil:
		case known.entry == nil:
			*known = commit{e, s.id, status.Term}
		case !known.entry.equals(e.LogEntry):
			c.violate(StateMachineSafety, advice{}, "%s commits entry %d (%s), but %s has committed a different entry at that index (%s)", s.id, blame.Index(index), e, known.by, known.entry)
		}
	}
	s.committed = min(max(s.committed, upTo), status.Last)
}

// commitAdvice selects the explanation to show when a server wrongly commits an entry. It returns
// forFollower, which applies only to followers and candidates, or no explanation if the server is a
// leader.
func (s *step) commitAdvice(forFollower advice) advice {
	if s.status.Role == node.LeaderRole {
		return advice{}
	}
	return forFollower
}

// holds reports whether a server has the committed entry e, either in its log or in its snapshot.
func (s *server) holds(index uint64, e *entry) bool {
	return index < s.status.First || index <= uint64(len(s.log)) && s.log[index-1].equals(e.LogEntry)
}

// checkComplete checks Leader Completeness: a leader must have every entry that was committed in an
// earlier term. Entries before index from are skipped.
func (c *Checker) checkComplete(leader *server, from uint64) {
	term := leader.status.Term
	for index := max(from, leader.status.First); index <= uint64(len(c.committed)); index++ {
		known := c.committed[index-1]
		if known.entry != nil && known.in < term && !leader.holds(index, known.entry) {
			c.violate(LeaderCompleteness, advice{}, "%s is the leader of term %d, but is missing entry %d (%s), which %s committed in term %d", leader.id, term, blame.Index(index), known.entry, known.by, known.in)
			return
		}
	}
}

// checkCommit checks the entries that a handler call has just committed, starting at index from. It
// is enough to check that the last entry will survive any future election, because Log Matching
// then covers the others.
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
		c.violate(CommittedOnMajority, a, "%s commits entry %d (%s), which is stored only on %s in a cluster of %d", s.id, blame.Index(index), e, slices.Clone(holders), c.config.Members)
		return
	}
	if s.status.Role == node.LeaderRole && e.Term < s.status.Term {
		a = countOwnTerm
	}
	if winner, voters := c.possibleWinner(index, e); winner != 0 {
		c.violate(NoWinnerLacksCommitted, a, "%s commits entry %d (%s) in term %d, but %s is missing that entry and could still be elected by %s", s.id, blame.Index(index), e, s.status.Term, winner, voters)
	}
}

// checkLoss checks that the committed entries are still on a majority of servers, and would survive
// any election, after a server has removed or lost the entries that follow index kept.
func (c *Checker) checkLoss(s *step, kept uint64) {
	index := uint64(len(c.committed))
	e := c.committedAt(index)
	if e == nil || c.config.Rules&Majorities == 0 || s.holds(index, e) {
		return
	}
	verb, a := "removes", keepMatching
	switch {
	case s.restarted:
		verb, a = "restarts without", saveEntries
	case kept < uint64(len(s.log)) && s.log[kept] != nil && s.log[kept].Term < s.status.Term:
		// The current leader has every committed entry, so it cannot have sent the conflicting entry.
		a = rejectOldTerm
	}
	by := c.committed[index-1].by
	if holders := c.appendHolders(nil, index, e); !c.isMajority(holders) {
		c.violate(CommittedOnMajority, a, "%s %s entry %d (%s), which %s has committed, leaving it only on %s in a cluster of %d", s.id, verb, blame.Index(index), e, by, holders, c.config.Members)
	} else if winner, voters := c.possibleWinner(index, e); winner != 0 {
		c.violate(NoWinnerLacksCommitted, a, "%s %s entry %d (%s), which %s has committed, so %s could be elected without that entry by %s", s.id, verb, blame.Index(index), e, by, winner, voters)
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

// possibleWinner returns a server that is missing the committed entry e, but whose log is up to
// date enough to win a majority of the votes (§5.4.1). It also returns the servers that would vote
// for it. winner is zero if there is no such server.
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

// position identifies a log entry by its term and index.
type position struct{ term, index uint64 }

// compare returns a positive number if a log that ends at p is more up to date than a log that ends
// at other, a negative number if it is less up to date, and zero otherwise.
func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.term, other.term), cmp.Compare(p.index, other.index))
}

// end returns the position of a server's last entry. known is false if that entry has only ever
// been seen in snapshots.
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
