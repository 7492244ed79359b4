package exam

import (
	"cmp"
	"slices"
)

// Former describes a former Raft leader. A message with any prefix of its log may still be in
// flight to any server.
type Former struct {
	Term    uint64
	Log     Log
	Servers []int // servers that could have been this leader, most likely first
	// Guessed indicates that the disks neither prove nor rule out that this leader existed.
	Guessed bool
}

// Sender returns the server to use as the sender of this former leader's delayed message to
// receiver, or -1 if the receiver itself is the only server that could have been the leader.
func (f Former) Sender(receiver int) int {
	for _, server := range f.Servers {
		if server != receiver {
			return server
		}
	}
	return -1
}

// Formers returns the former leaders whose messages some server would still accept, sorted by term.
// These are the leaders that created the surviving entries and, if leaders append no no-op, any
// server that could have won a later term without appending anything.
func (sr *Search) Formers(s State) (all []Former) {
	for _, log := range s.leaderLogs() {
		all = append(all, Former{Term: log.LastTerm(), Log: log, Servers: s.leadersOf(log)})
	}
	for _, term := range s.termsWithoutEntries() {
		for i, server := range s {
			willing := func(v Server) bool { return !v.Log.Beats(server.Log) }
			if !sr.NoOp && term > s.NewestEntry() && slices.Contains(s.winners(term, willing, 0), i) {
				all = append(all, Former{Term: term, Log: server.Log, Servers: []int{i}})
			}
		}
	}
	return s.notIgnored(all)
}

// WithGuesses returns the known former leaders plus hypothetical leaders that have left no entries
// on any disk. Such a leader has either had its entries overwritten, or is still waiting for votes.
// Those votes were sent by servers that have since become unavailable or acquired more up-to-date
// logs.
func (sr *Search) WithGuesses(s State, formers []Former) []Former {
	all := slices.Clone(formers)
	for i, server := range s {
		if s.AwaitsAbsentVotes(i) {
			all = append(all, Former{Term: server.Term, Log: server.Log.with(server.Term), Servers: []int{i}, Guessed: true})
		}
	}
	for _, term := range s.termsWithoutEntries() {
		// A leader of this term would have appended a no-op, and no later leader exists to have
		// overwritten it.
		if sr.NoOp && term > s.NewestEntry() {
			break
		}
		for _, elected := range s.prefixesBefore(term) {
			willing := func(v Server) bool { return v.Term > term || !v.Log.Beats(elected) }
			log := elected.with(term)
			rejections := s.hiddenRejections(term, elected)
			won := s.winners(term, willing, rejections)
			leaders := slices.DeleteFunc(s.askedIn(term).winners(term, willing, rejections), func(i int) bool {
				overwritten := slices.Contains(won, i) && s[i].Term > term && !log.HasPrefix(s[i].Log)
				waiting := s[i].Term == term && slices.Equal(s[i].Log, elected)
				return !waiting && !(overwritten && (!sr.NoOp || s.electsWithout(i, term)))
			})
			if len(leaders) > 0 {
				all = append(all, Former{Term: term, Log: log, Servers: leaders, Guessed: true})
			}
		}
	}
	return s.notIgnored(all)
}

// askedIn returns a copy of s in which a late RequestVote has raised every available server to at
// least the given term.
func (s State) askedIn(term uint64) State {
	s = slices.Clone(s)
	for _, i := range s.Present() {
		if s[i].Term < term {
			s[i].Term = term
			s[i].Vote = 0
		}
	}
	return s
}

// AwaitsAbsentVotes reports whether a candidate could win its current term, but only with votes
// that were sent by servers before they stopped or were partitioned.
func (s State) AwaitsAbsentVotes(candidate int) bool {
	c := s[candidate]
	if c.Absent != "" || c.Vote != candidate+1 || c.Term <= s.NewestEntry() {
		return false
	}
	present := s.Where(func(v Server) bool { return v.Absent == "" && !v.Log.Beats(c.Log) })
	voters := s.Where(func(v Server) bool {
		mayStillVote := v.Absent == "" && (v.Term < c.Term || v.Term == c.Term && v.Vote < 1)
		return (mayStillVote || v.mayHaveVoted(c.Term, candidate)) && !v.Log.Beats(c.Log)
	})
	return len(present) < s.Majority() && len(voters) >= s.Majority()
}

// electsWithout reports whether the first leader after term could have been elected without the
// vote of server. That server led term, so its log was too up to date for it to grant the vote.
func (s State) electsWithout(server int, term uint64) bool {
	logs := s.leaderLogs()
	next := slices.IndexFunc(logs, func(log Log) bool { return log.LastTerm() > term })
	voters := s.Where(func(v Server) bool { return next >= 0 && v.Term >= logs[next].LastTerm() })
	return len(slices.DeleteFunc(voters, func(i int) bool { return i == server })) >= s.Majority()
}

// notIgnored sorts formers by term, and removes the leaders whose messages every available server
// would reject as stale.
func (s State) notIgnored(formers []Former) []Former {
	slices.SortStableFunc(formers, func(a, b Former) int { return cmp.Compare(a.Term, b.Term) })
	return slices.DeleteFunc(formers, func(f Former) bool {
		return !slices.ContainsFunc(s.Present(), func(i int) bool { return s[i].Term <= f.Term })
	})
}

// termsWithoutEntries returns the terms that could have had a leader although no entry belongs to
// them. It considers each term that appears on a disk, and the term after it.
func (s State) termsWithoutEntries() (terms []uint64) {
	for _, term := range s.Terms() {
		terms = append(terms, term, term+1)
	}
	return slices.DeleteFunc(slices.Compact(terms), func(term uint64) bool {
		return term == 0 || slices.ContainsFunc(s, func(v Server) bool { return slices.Contains(v.Log, term) })
	})
}

// prefixesBefore returns every prefix of a leader's log whose entries all have terms below term,
// including the empty log.
func (s State) prefixesBefore(term uint64) []Log {
	all := []Log{nil}
	for _, log := range s.leaderLogs() {
		for n := len(log.before(log.LastTerm())) + 1; n <= len(log) && log.LastTerm() < term; n++ {
			all = append(all, log[:n])
		}
	}
	return all
}

// outcome is a log that a server can end up with, together with the delayed messages from former
// leaders that produce it.
type outcome struct {
	log      Log
	messages Plan // one element per delayed message, each with a single receiver
}

// outcomes returns all logs that a server can have after receiving delayed messages from the given
// former leaders, starting with its current log.
func (s State) outcomes(server int, formers []Former) []outcome {
	all := []outcome{{log: s[server].Log}}
	// By Log Matching, a log is uniquely identified by the index and term of its last entry.
	type end struct {
		index int
		term  uint64
	}
	seen := map[end]bool{{len(s[server].Log), s[server].Log.LastTerm()}: true}
	for _, f := range formers {
		if s[server].Absent != "" || s[server].Term > f.Term || f.Sender(server) < 0 {
			continue
		}
		for _, before := range all {
			if last := len(before.messages) - 1; last >= 0 && before.messages[last].Term == f.Term {
				continue // each term has at most one leader
			}
			for _, n := range everyLength(before.log, f.Log)[1:] {
				if seen[end{n, f.Log.At(n)}] {
					continue
				}
				seen[end{n, f.Log.At(n)}] = true
				message := Round{Former: &f, Term: f.Term, Copies: make([]int, len(s))}
				message.Copies[server] = n
				all = append(all, outcome{f.Log[:n], append(slices.Clip(before.messages), message)})
			}
		}
	}
	return all
}

// ElectLate is like Elect, but first delivers delayed messages from former leaders. It tries every
// log that these messages can produce on up to as many servers as there are elections. All other
// servers are given the least up-to-date log that they can reach, which makes them most likely to
// grant a vote.
func (sr *Search) ElectLate(s State, formers []Former, elections int, wanted func(server int, log Log) bool) Plan {
	all := make([][]outcome, len(s))
	weakest := make([]outcome, len(s))
	for i := range s {
		all[i] = s.outcomes(i, formers)
		weakest[i] = all[i][0]
		for _, o := range all[i] {
			if weakest[i].log.Beats(o.log) {
				weakest[i] = o
			}
		}
	}
	try := func(chosen []outcome) Plan { return sr.electAfter(s, chosen, elections, wanted) }
	var vary func(chosen []outcome, first, servers int) []outcome
	vary = func(chosen []outcome, first, servers int) []outcome {
		if try(chosen) != nil {
			return chosen
		}
		for i := first; i < len(s) && servers > 0; i++ {
			for _, o := range all[i] {
				if sr.GaveUp() {
					return nil
				}
				if slices.Equal(o.log, chosen[i].log) {
					continue
				}
				if found := vary(replace(chosen, i, o), i+1, servers-1); found != nil {
					return found
				}
			}
		}
		return nil
	}
	chosen := vary(weakest, 0, elections)
	if chosen == nil {
		return nil
	}
	plan := try(chosen)
	for i := range s { // omit the messages that the plan does not need
		fewer := replace(chosen, i, all[i][0])
		if shorter := try(fewer); shorter != nil {
			chosen = fewer
			plan = shorter
		}
	}
	return plan
}

func replace(outcomes []outcome, server int, o outcome) []outcome {
	outcomes = slices.Clone(outcomes)
	outcomes[server] = o
	return outcomes
}

// electAfter returns a plan that delivers the delayed messages that give each server its chosen
// log, and then elects a server accepted by the wanted predicate. It returns nil if there is no
// such plan.
func (sr *Search) electAfter(s State, chosen []outcome, elections int, wanted func(int, Log) bool) Plan {
	sr.States--
	s = slices.Clone(s)
	var messages Plan
	for i, o := range chosen {
		s[i].Log = o.log
		messages = append(messages, o.messages...)
	}
	slices.SortStableFunc(messages, func(a, b Round) int { return cmp.Compare(a.Term, b.Term) })
	for i := 1; i < len(messages); i++ {
		a, b := messages[i-1].Former, messages[i].Former
		if a.Term == b.Term && !a.Log.HasPrefix(b.Log) && !b.Log.HasPrefix(a.Log) {
			return nil // each term has at most one leader
		}
	}
	plan := sr.Elect(s, elections, wanted)
	if plan == nil {
		return nil
	}
	return append(messages, plan...)
}

// GoingOn returns the states that result if existing leaders append the entries that goal contains
// for their terms. The first element is s itself.
func (s State) GoingOn(goal State) []State {
	all := []State{s}
	for _, log := range goal.leaderLogs() {
		term := log.LastTerm()
		if slices.ContainsFunc(s, func(v Server) bool { return v.Log.HasPrefix(log) }) {
			continue
		}
		for _, before := range all {
			for _, i := range before.leadersOf(log) {
				v := before[i]
				isAhead := func(other Server) bool { return other.Log.LastTerm() == term && len(other.Log) > len(v.Log) }
				if v.Absent != "" || v.Term != term || !log.HasPrefix(v.Log) || !v.Log.HasPrefix(log.before(term)) || slices.ContainsFunc(before, isAhead) {
					continue
				}
				after := before.with(i, func(v *Server) {
					v.Log = log
					v.Vote = i + 1
				})
				if CheckRaft(after) == nil {
					all = append(all, after)
				}
			}
		}
	}
	return all
}

// MayBeUnderWay reports whether goal contains an entry that is on no disk but could still be
// delivered, because its term has already started and some available server has not moved past that
// term.
func (s State) MayBeUnderWay(goal State) bool {
	return slices.ContainsFunc(goal.leaderLogs(), func(log Log) bool {
		held := slices.ContainsFunc(s, func(v Server) bool { return v.Log.HasPrefix(log) })
		begun := slices.ContainsFunc(s, func(v Server) bool { return v.Term >= log.LastTerm() })
		return !held && begun && slices.ContainsFunc(s.Present(), func(i int) bool { return s[i].Term <= log.LastTerm() })
	})
}
