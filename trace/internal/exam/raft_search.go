package exam

import (
	"encoding/binary"
	"iter"
	"slices"
)

// Search looks for runs of Raft. In each round, a server wins an election, appends entries, and copies some
// beginning of its log to each of the others.
type Search struct {
	NoOp   bool // a new leader appends an entry at once
	States int  // the number of states that it may still visit

	seen map[string]bool
}

// GaveUp reports whether the search has run out of states. Otherwise there is no plan if it has found none.
func (sr *Search) GaveUp() bool { return sr.States < 0 }

// visit reports whether a state is new at some stage of the search.
func (sr *Search) visit(s State, stage uint64) bool {
	key := binary.AppendUvarint(nil, stage)
	for _, server := range s {
		for _, term := range server.Log {
			key = binary.AppendUvarint(key, term)
		}
		key = append(key, 0)
	}
	known := sr.seen[string(key)]
	sr.seen[string(key)] = true
	return !known
}

// Elect returns a plan with the fewest elections whose last winner is a wanted server, or nil.
func (sr *Search) Elect(s State, elections int, wanted func(server int, log Log) bool) Plan {
	for n := 1; n <= elections; n++ {
		sr.seen = make(map[string]bool)
		if plan := sr.elect(s, s.NewestEntry()+1, n, wanted); plan != nil {
			return plan
		}
	}
	return nil
}

// elect plans a number of elections. Only the order of their terms matters.
func (sr *Search) elect(s State, term uint64, elections int, wanted func(int, Log) bool) Plan {
	if elections > 1 && !sr.visit(s, term) {
		return nil
	}
	for _, round := range s.elections(0) {
		if wanted(round.Leader, s[round.Leader].Log) {
			return Plan{round}
		}
		if elections == 1 {
			continue
		}
		for _, log := range sr.appends(s[round.Leader].Log, term) {
			lengths := func(i int) []int { return everyLength(s[i].Log, log) }
			if elections == 2 {
				lengths = func(i int) []int { return extremeLengths(s[i].Log, log) }
			}
			for done, after := range sr.copies(s, round, log, lengths) {
				if rest := sr.elect(after, term+1, elections-1, wanted); rest != nil {
					return append(Plan{done}, rest...)
				}
			}
		}
	}
	return nil
}

// elections returns a round for each server that can win a term. The term zero is higher than all others.
func (s State) elections(term uint64) (rounds []Round) {
	for c, candidate := range s {
		if candidate.Absent != "" || term != 0 && candidate.Term >= term {
			continue
		}
		voters := []int{c}
		for i, v := range s {
			free := term == 0 || v.Term < term || v.Term == term && v.Vote < 1
			if i != c && len(voters) < s.Majority() && v.Absent == "" && free && !v.Log.Beats(candidate.Log) {
				voters = append(voters, i)
			}
		}
		if len(voters) == s.Majority() {
			rounds = append(rounds, Round{Leader: c, Voters: voters, Term: term})
		}
	}
	return rounds
}

// appends returns the logs that a new leader can have. A second new entry would replace nothing that the first
// doesn't, and would only make more servers refuse their votes.
func (sr *Search) appends(log Log, term uint64) []Log {
	if sr.NoOp {
		return []Log{log.with(term)}
	}
	return []Log{log, log.with(term)}
}

// everyLength returns zero, and each index up to which a leader's log would change that of a follower.
func everyLength(follower, leader Log) []int {
	lengths := []int{0}
	for n := follower.common(leader) + 1; n <= len(leader); n++ {
		lengths = append(lengths, n)
	}
	return lengths
}

// extremeLengths is enough before the last election. The shortest log makes the best voter, and the longest
// one the best candidate.
func extremeLengths(follower, leader Log) []int {
	lengths := everyLength(follower, leader)
	if len(lengths) > 3 {
		return []int{0, lengths[1], len(leader)}
	}
	return lengths
}

// copies yields every way to complete a round, with the state after it. The leader has the given log, and each
// follower gets it up to one of its lengths.
func (sr *Search) copies(s State, round Round, log Log, lengths func(server int) []int) iter.Seq2[Round, State] {
	round.Length = len(log)
	choices := make([][]int, len(s))
	for i, server := range s {
		choices[i] = []int{0}
		if round.reaches(i) && server.Absent == "" && (round.Term == 0 || server.Term <= round.Term) {
			choices[i] = lengths(i)
		}
	}
	return func(yield func(Round, State) bool) {
		combine(choices, nil, func(chosen []int) bool {
			after := slices.Clone(s)
			if round.Former == nil {
				after[round.Leader].Log = log
			}
			for i, length := range chosen {
				if length > 0 {
					after[i].Log = log[:length]
				}
			}
			round.Copies = slices.Clone(chosen)
			sr.States--
			return !sr.GaveUp() && yield(round, after)
		})
	}
}

// reaches reports whether the leader of a round can send a message to a server.
func (r Round) reaches(server int) bool {
	if r.Former != nil {
		return r.Former.Sender(server) >= 0
	}
	return server != r.Leader
}

// combine calls a function with each combination of choices, until it returns false.
func combine(choices [][]int, chosen []int, do func([]int) bool) bool {
	if len(choices) == 0 {
		return do(chosen)
	}
	for _, choice := range choices[0] {
		if !combine(choices[1:], append(chosen, choice), do) {
			return false
		}
	}
	return true
}

// Safe reports whether every future leader has an entry, after any number of elections. That is so if each
// majority has a server with the entry, and the entry alone beats every log without it. Leaders with the entry
// keep both true. It has to hold after any late messages of the given leaders too. An entry can be safe although
// this returns false.
func (s State) Safe(index int, term uint64, formers ...Former) bool {
	holder := slices.IndexFunc(s, func(v Server) bool { return v.Log.At(index) == term })
	if holder < 0 {
		return false
	}
	lacking := make(map[int]bool)
	for _, i := range s.Present() {
		for _, o := range s.outcomes(i, formers) {
			if o.log.At(index) == term {
				continue
			}
			if !s[holder].Log[:index].Beats(o.log) {
				return false
			}
			lacking[i] = true
		}
	}
	return len(lacking) < s.Majority()
}
