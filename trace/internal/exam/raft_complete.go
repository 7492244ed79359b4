package exam

import "slices"

// CompleteRaft fills in the unspecified parts of s with the minimal contents that make the state
// legal. s must pass CheckRaft.
func CompleteRaft(s State) State {
	var terms []uint64
	for _, term := range s.Terms() {
		terms = append(terms, term, term+1)
	}
	s = s.withLogsOfLeaders().withLogsOfCandidates()
	return s.lowerTerms(slices.Compact(terms), CheckRaft).withVotes()
}

// tryRaft returns a copy of s with change applied to one server, or s itself if the change would
// violate a rule.
func (s State) tryRaft(server int, change func(*Server)) State {
	if changed := s.with(server, change); CheckRaft(changed) == nil {
		return changed
	}
	return s
}

// withLogsOfLeaders ensures that log entries have a leader that could have created them. If none of
// the servers that the user described could have been that leader, it gives the leader's log to a
// server that the user omitted.
func (s State) withLogsOfLeaders() State {
	for _, log := range slices.Backward(s.leaderLogs()) {
		leaders := s.leadersOf(log)
		wroteIt := func(i int) bool { return s[i].Log.HasPrefix(log) || !log.HasPrefix(s[i].Log) }
		first := slices.IndexFunc(leaders, func(i int) bool { return s[i].LeftOut })
		if first >= 0 && !slices.ContainsFunc(leaders, wroteIt) {
			s = s.tryRaft(leaders[first], func(v *Server) { v.Log = log })
		}
	}
	return s
}

// leadersOf returns the servers that could have created the last entry of log, most likely first.
func (s State) leadersOf(log Log) []int {
	term := log.LastTerm()
	evidence := func(i int) int {
		votes := s.Where(func(v Server) bool { return v.Term == term && v.Vote == i+1 })
		if s[i].Log.HasPrefix(log) {
			return len(s) + len(votes)
		}
		return len(votes)
	}
	leaders := s.winners(term, func(Server) bool { return true }, 0)
	slices.SortStableFunc(leaders, func(a, b int) int { return evidence(b) - evidence(a) })
	return leaders
}

// withLogsOfCandidates gives each unspecified server a log that is up to date enough to justify the
// votes that it received.
func (s State) withLogsOfCandidates() State {
	for _, voter := range s {
		c := voter.Vote - 1
		then := voter.Log.before(voter.Term)
		if c >= 0 && c < len(s) && s[c].LeftOut && then.Beats(s[c].Log) {
			s = s.tryRaft(c, func(v *Server) { v.Log = then })
		}
	}
	return s
}

// withVotes adds votes until the term of the newest entry cannot elect a second leader. Older terms
// need no votes, because a majority has already moved past them.
func (s State) withVotes() State {
	logs := s.leaderLogs()
	if len(logs) == 0 {
		return s
	}
	newest := logs[len(logs)-1]
	term := newest.LastTerm()
	isFree := func(v Server) bool { return v.Term < term || v.Term == term && v.Vote < 1 && v.Log.LastTerm() < term }
	if !slices.ContainsFunc(s, func(v Server) bool { return v.Term < term }) {
		return s
	}
	for _, leader := range s.leadersOf(newest) {
		for i, voter := range s {
			if voter.Term == term && voter.Vote == 0 && isFree(voter) && len(s.Where(isFree)) >= s.Majority() {
				s = s.tryRaft(i, func(v *Server) { v.Vote = leader + 1 })
			}
		}
	}
	return s
}
