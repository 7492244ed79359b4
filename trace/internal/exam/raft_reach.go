package exam

import "slices"

// LateLeaders is the number of additional terms that Reach searches beyond the highest term in the
// logs. The leaders of these terms can only replicate existing entries. If every leader appends a
// no-op, they must therefore be servers whose final logs the user left unspecified.
const LateLeaders = 2

// Reach searches for a plan that takes the servers from s to the logs in goal, ignoring servers
// that goal leaves unspecified. goal must pass CheckRaft. The plan may start with late messages
// from the given former leaders.
func (sr *Search) Reach(s, goal State, formers ...Former) (plan Plan, found bool) {
	r := reach{Search: sr, goal: goal, leaders: goal.leaderLogs(), last: goal.NewestEntry(), firstFree: s.NewestEntry() + 1}
	for _, f := range formers {
		r.last = max(r.last, f.Term)
	}
	if !sr.NoOp || len(goal.unspecified()) > 0 {
		for _, server := range s {
			r.last = max(r.last, server.Term)
		}
		r.last += LateLeaders
	}
	for _, thorough := range []bool{false, true} {
		r.thorough = thorough
		sr.seen = make(map[string]bool)
		if plan, found := r.afterFormers(s, formers); found {
			return plan, true
		}
	}
	return nil, false
}

// reach holds the state of a Reach search, which proceeds one term at a time.
type reach struct {
	*Search
	goal    State
	leaders []Log  // the logs of the leaders that created the goal's entries
	last    uint64 // highest term to search
	// firstFree is the first term that a new leader can win.
	firstFree uint64
	// thorough extends the search to leaders that leave no entries, and to replication steps with
	// no obvious benefit. Few goals require this.
	thorough bool
}

// afterFormers tries delivering delayed messages from each former leader in turn, and then
// continues the search for the target logs with new elections.
func (r *reach) afterFormers(s State, formers []Former) (Plan, bool) {
	if len(formers) == 0 {
		return r.from(s, r.firstFree)
	}
	f := formers[0]
	// The disks do not show which server won this term, so another possible leader of the same term
	// may be tried next. We pass f.Term-1 so that the pruning allows for that leader.
	lengths := func(i int) []int { return r.lengths(i, s[i].Log, f.Log, f.Term-1) }
	for done, after := range r.copies(s, Round{Former: &f, Term: f.Term}, f.Log, lengths) {
		next := *r
		remaining := formers[1:]
		if slices.Max(done.Copies) > 0 {
			next.firstFree = max(r.firstFree, f.Term+1)
			remaining = slices.DeleteFunc(slices.Clone(remaining), func(other Former) bool { return other.Term == f.Term })
		}
		if rest, found := next.afterFormers(after, remaining); found {
			return append(Plan{done}, rest...), true
		}
	}
	return nil, false
}

func (r *reach) from(s State, term uint64) (Plan, bool) {
	if slices.EqualFunc(s, r.goal, func(a, b Server) bool { return b.LeftOut || slices.Equal(a.Log, b.Log) }) {
		return nil, true
	}
	if term > r.last || r.GaveUp() || !r.hasOldEntries(s, term) || !r.visit(s, term) {
		return nil, false
	}
	if i := slices.IndexFunc(r.leaders, func(l Log) bool { return l.LastTerm() == term }); i >= 0 {
		return r.withLeader(s, r.leaders[i])
	}
	r.States--
	if plan, found := r.from(s, term+1); found || !r.thorough {
		return plan, found
	}
	for _, round := range s.elections(term) {
		for _, log := range r.appends(s[round.Leader].Log, term) {
			if plan, found := r.complete(s, round, log); found {
				return plan, true
			}
		}
	}
	return nil, false
}

// hasOldEntries reports whether all of the goal's entries from before term still exist on some
// disk. A later leader cannot recreate them.
func (r *reach) hasOldEntries(s State, term uint64) bool {
	for _, wanted := range r.goal {
		old := wanted.Log.before(term)
		if !slices.ContainsFunc(s, func(v Server) bool { return v.Log.HasPrefix(old) }) {
			return false
		}
	}
	return true
}

// withLeader continues the search for the target logs by electing a server that can create the
// given log. It first tries the servers whose target logs share the longest prefix with it.
func (r *reach) withLeader(s State, log Log) (Plan, bool) {
	rounds := s.elections(log.LastTerm())
	kept := func(round Round) int { return r.goal[round.Leader].Log.common(log) }
	slices.SortStableFunc(rounds, func(a, b Round) int { return kept(b) - kept(a) })
	for _, round := range rounds {
		if !slices.Equal(s[round.Leader].Log, log.before(round.Term)) {
			continue
		}
		if plan, found := r.complete(s, round, log); found {
			return plan, true
		}
	}
	return nil, false
}

func (r *reach) complete(s State, round Round, log Log) (Plan, bool) {
	if !r.mayHave(round.Leader, log, round.Term) {
		return nil, false
	}
	lengths := func(i int) []int { return r.lengths(i, s[i].Log, log, round.Term) }
	for done, after := range r.copies(s, round, log, lengths) {
		if rest, found := r.from(after, round.Term+1); found {
			return append(Plan{done}, rest...), true
		}
	}
	return nil, false
}

// lengths returns the prefix lengths of the leader's log that are worth replicating to a follower,
// starting with the length that the follower's target log shares with the leader's.
func (r *reach) lengths(server int, follower, leader Log, term uint64) (lengths []int) {
	for _, n := range everyLength(follower, leader) {
		after := follower
		if n > 0 {
			after = leader[:n]
		}
		switch {
		case !r.mayHave(server, after, term):
		case n == r.goal[server].Log.common(leader):
			lengths = slices.Insert(lengths, 0, n)
		case n == 0 || r.thorough || r.leadsLater(after, term):
			lengths = append(lengths, n)
		}
	}
	return lengths
}

// leadsLater reports whether reaching the target logs requires a server with exactly this log to be
// elected after term.
func (r *reach) leadsLater(log Log, term uint64) bool {
	return slices.ContainsFunc(r.leaders, func(l Log) bool { return l.LastTerm() > term && slices.Equal(l.before(l.LastTerm()), log) })
}

// mayHave reports whether a server that has the given log at the end of term could still end up
// with its target log.
func (r *reach) mayHave(server int, log Log, term uint64) bool {
	wanted := r.goal[server].Log
	if r.goal[server].LeftOut || slices.Equal(log, wanted) {
		return true
	}
	otherTerms := r.last - term
	for _, later := range r.leaders {
		if later.LastTerm() <= term {
			continue
		}
		if later.HasPrefix(wanted) {
			return len(wanted) > 0
		}
		otherTerms--
	}
	return r.thorough && otherTerms > 0 && len(wanted) > 0
}
