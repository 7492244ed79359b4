package exam

import "slices"

// Rules that every reachable Raft state satisfies, assuming a fixed membership.
const (
	TermsInOrder     = "terms never decrease along a log, and never exceed the server's currentTerm (Raft §5.3)"
	logMatching      = "two logs that contain an entry with the same index and term are identical up to that entry (Log Matching, Raft §5.3)"
	oneLeader        = "a term has at most one leader, which only appends to its log (Election Safety, Raft §5.2)"
	electedInTerm    = "a leader needs votes from a majority in its term (Raft §5.2)"
	votesForItself   = "a candidate increments its term and votes for itself before it requests votes (Raft §5.2)"
	votesForUpToDate = "a server votes only for a candidate whose log is at least as up-to-date as its own (Leader Completeness, Raft §5.4.1)"
)

// CheckRaft returns an *Impossible error if s violates a rule of Raft. A state that passes the
// check may still be unreachable.
func CheckRaft(s State) error {
	for _, check := range []func() error{s.checkOrder, s.checkMatching, s.checkElections, s.checkVotes} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (s State) checkOrder() error {
	for i, server := range s {
		if !slices.IsSorted(server.Log.with(server.Term)) {
			return impossible(TermsInOrder, "the terms of %s are out of order", Names(i))
		}
	}
	return nil
}

func (s State) checkMatching() error {
	for j, b := range s {
		for i, a := range s[:j] {
			common := a.Log.common(b.Log)
			for index := common + 1; index <= len(a.Log); index++ {
				if term := a.Log.At(index); term == b.Log.At(index) {
					return impossible(logMatching, "%s both have an entry from term %d at index %d, but differ at index %d", Names(i, j), term, index, common+1)
				}
			}
			for _, term := range a.Log[common:] {
				inA, _ := slices.BinarySearch(a.Log, term)
				inB, found := slices.BinarySearch(b.Log, term)
				if found && inA != inB {
					return impossible(oneLeader, "term %d begins at index %d on %s, but at index %d on %s", term, inA+1, Names(i), inB+1, Names(j))
				}
			}
		}
	}
	return nil
}

// checkElections checks that a leader could have been elected in every term that has an entry.
func (s State) checkElections() error {
	for _, log := range slices.Backward(s.leaderLogs()) {
		term := log.LastTerm()
		reached := s.Where(func(v Server) bool { return v.Term >= term })
		if len(reached) < s.Majority() {
			return impossible(electedInTerm, "there is an entry from term %d, but only %s reached that term", term, Names(reached...))
		}
		if len(s.winners(term, func(Server) bool { return true }, 0)) == 0 {
			return impossible(electedInTerm, "there is an entry from term %d, but no server can have won a majority of the votes in that term", term)
		}
		elected := log.before(term)
		willing := func(v Server) bool { return !v.Log.before(term).Beats(elected) }
		// A server may have received its entries from a later leader, as in Figure 8 (c).
		willingThen := func(v Server) bool { return v.Term > term || willing(v) }
		withLater := s.mayHaveLeaderAfter(term) && len(s.winners(term, willingThen, s.hiddenRejections(term, elected))) > 0
		if !withLater && len(s.winners(term, willing, 0)) == 0 {
			better := s.Where(func(v Server) bool { return v.Log.before(term).Beats(elected) })
			return impossible(votesForUpToDate, "the leader of term %d would have been elected with the log %v, but the more up-to-date logs on %s deny it a majority", term, elected, Names(better...))
		}
	}
	return nil
}

// mayHaveLeaderAfter reports whether a majority has moved past term, which a later leader requires.
// A single server with a higher term proves nothing, because it may simply have timed out.
func (s State) mayHaveLeaderAfter(term uint64) bool {
	return len(s.Where(func(v Server) bool { return v.Term > term })) >= s.Majority()
}

// winners returns the servers that could have won the election for term, counting only the voters
// that the willing predicate accepts. rejections is the number of those voters that are known to
// have withheld their votes.
func (s State) winners(term uint64, willing func(Server) bool, rejections int) (servers []int) {
	for i, candidate := range s {
		votes := func(v Server) bool { return v.mayHaveVoted(term, i) && willing(v) }
		if votes(candidate) && len(s.Where(votes))-rejections >= s.Majority() {
			servers = append(servers, i)
		}
	}
	return servers
}

func (s Server) mayHaveVoted(term uint64, candidate int) bool {
	return s.Term > term || s.Term == term && (s.Vote == 0 || s.Vote == candidate+1)
}

// hiddenRejections returns a lower bound on the number of servers that have moved past term but
// cannot have voted for its leader. The elected argument is that leader's log at its election. If
// such a server has a more up-to-date log, then either it or a later leader already had that log
// during the election. Conflicting logs must have been on different servers, so each counts
// separately.
func (s State) hiddenRejections(term uint64, elected Log) (rejections int) {
	var held, needed []Log
	for _, v := range s {
		if old := v.Log.before(term); v.Term > term && old.Beats(elected) {
			needed = append(needed, old)
		}
	}
	slices.SortFunc(needed, func(a, b Log) int { return len(b) - len(a) })
	for _, log := range needed {
		if !slices.ContainsFunc(held, func(h Log) bool { return h.HasPrefix(log) }) {
			held = append(held, log)
			rejections++
		}
	}
	return rejections
}

func (s State) checkVotes() error {
	for i, voter := range s {
		if voter.Vote < 1 || voter.Vote > len(s) {
			continue
		}
		c := voter.Vote - 1
		if voter.Term == 0 || !s[c].mayHaveVoted(voter.Term, c) {
			return impossible(votesForItself, "%s voted for %s in term %d, but %[2]s was not a candidate in that term", Names(i), Names(c), voter.Term)
		}
		if s[c].LeftOut && s[c].Term == AnyTerm && len(s[c].Log) == 0 {
			continue // the candidate's log is still unspecified
		}
		// The two logs can have changed since the vote only if there has been another leader.
		winners := s.winners(voter.Term, func(Server) bool { return true }, 0)
		changed := s[c].Term > voter.Term && s.mayHaveLeaderAfter(voter.Term) || slices.ContainsFunc(winners, func(w int) bool { return w != c })
		if !changed && voter.Log.before(voter.Term).Beats(s[c].Log.before(voter.Term)) {
			return impossible(votesForUpToDate, "%s voted for %s in term %d, although its own log was more up-to-date", Names(i), Names(c), voter.Term)
		}
	}
	return nil
}
