package exam

import (
	"cmp"
	"slices"
)

// Former is a former leader of Raft. Any beginning of its log may still be under way to any server.
type Former struct {
	Term    uint64
	Log     Log
	Servers []int // which server it can have been, the likeliest first
	// Guessed means that the disks neither show this leader nor rule it out.
	Guessed bool
}

// Sender returns the server from which a message to a receiver comes, or -1 if there is none.
func (f Former) Sender(receiver int) int {
	for _, server := range f.Servers {
		if server != receiver {
			return server
		}
	}
	return -1
}

// Formers returns the leaders whose messages some server would still accept, sorted by term. They are those of
// the entries and, without no-ops, the servers that can have won a term and appended nothing.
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

// WithGuesses adds the leaders that may have left nothing on any disk. Such a leader has lost its entries since,
// or still waits for votes from servers that have got better logs since.
func (sr *Search) WithGuesses(s State, formers []Former) []Former {
	all := slices.Clone(formers)
	for i, server := range s {
		if s.AwaitsAbsentVotes(i) {
			all = append(all, Former{Term: server.Term, Log: server.Log.with(server.Term), Servers: []int{i}, Guessed: true})
		}
	}
	for _, term := range s.termsWithoutEntries() {
		if sr.NoOp && term > s.NewestEntry() { // no later leader has changed any log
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

// askedIn returns the state in which a late RequestVote has brought the present servers up to a term.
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

// AwaitsAbsentVotes reports whether a candidate can win its term, but only with votes that servers have sent
// before they stopped or were cut off.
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

// electsWithout reports whether the first leader after a term can have won without a server that led that term.
// Its log was more up-to-date.
func (s State) electsWithout(server int, term uint64) bool {
	logs := s.leaderLogs()
	next := slices.IndexFunc(logs, func(log Log) bool { return log.LastTerm() > term })
	voters := s.Where(func(v Server) bool { return next >= 0 && v.Term >= logs[next].LastTerm() })
	return len(slices.DeleteFunc(voters, func(i int) bool { return i == server })) >= s.Majority()
}

// notIgnored sorts leaders by term, and leaves out those that every server would ignore.
func (s State) notIgnored(formers []Former) []Former {
	slices.SortStableFunc(formers, func(a, b Former) int { return cmp.Compare(a.Term, b.Term) })
	return slices.DeleteFunc(formers, func(f Former) bool {
		return !slices.ContainsFunc(s.Present(), func(i int) bool { return s[i].Term <= f.Term })
	})
}

// termsWithoutEntries returns the terms of servers, and the first of each gap, unless they have an entry.
func (s State) termsWithoutEntries() (terms []uint64) {
	for _, term := range s.Terms() {
		terms = append(terms, term, term+1)
	}
	return slices.DeleteFunc(slices.Compact(terms), func(term uint64) bool {
		return term == 0 || slices.ContainsFunc(s, func(v Server) bool { return slices.Contains(v.Log, term) })
	})
}

// prefixesBefore returns each beginning of a log that ends before a term.
func (s State) prefixesBefore(term uint64) []Log {
	all := []Log{nil}
	for _, log := range s.leaderLogs() {
		for n := len(log.before(log.LastTerm())) + 1; n <= len(log) && log.LastTerm() < term; n++ {
			all = append(all, log[:n])
		}
	}
	return all
}

// outcome is a log that late messages can give to a server.
type outcome struct {
	log      Log
	messages Plan // each has one receiver
}

// outcomes returns the logs that a server can have after late messages, beginning with its own.
func (s State) outcomes(server int, formers []Former) []outcome {
	all := []outcome{{log: s[server].Log}}
	// Log Matching holds, so the last entry identifies a log.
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
				continue // a term has one leader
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

// ElectLate is like Elect, but late messages come first. Each server that is elected may get any of them. The
// others get the least up-to-date log that they can, which makes the best voter.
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
	for i := range s { // leave out the messages that the plan doesn't need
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

// electAfter returns the messages of some outcomes and then the elections, or nil.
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
			return nil // a term has one leader
		}
	}
	plan := sr.Elect(s, elections, wanted)
	if plan == nil {
		return nil
	}
	return append(messages, plan...)
}

// GoingOn returns the states in which current leaders have appended the entries that a goal has of their terms.
// The first is the state itself.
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

// MayBeUnderWay reports whether a goal has an entry that no disk holds, of a term that has already begun.
func (s State) MayBeUnderWay(goal State) bool {
	return slices.ContainsFunc(goal.leaderLogs(), func(log Log) bool {
		held := slices.ContainsFunc(s, func(v Server) bool { return v.Log.HasPrefix(log) })
		begun := slices.ContainsFunc(s, func(v Server) bool { return v.Term >= log.LastTerm() })
		return !held && begun && slices.ContainsFunc(s.Present(), func(i int) bool { return s[i].Term <= log.LastTerm() })
	})
}
