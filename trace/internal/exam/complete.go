package exam

import (
	"slices"
	"sort"
)

func (s State) unspecified() []int { return s.Where(func(v Server) bool { return v.LeftOut }) }

// Terms returns the distinct terms or ballots that appear on the disks, in ascending order. The
// result always starts with zero.
func (s State) Terms() []uint64 {
	terms := []uint64{0}
	for _, server := range s {
		terms = append(append(terms, server.Log...), server.Term)
	}
	slices.Sort(terms)
	return slices.DeleteFunc(slices.Compact(terms), func(term uint64) bool { return term == AnyTerm })
}

// with returns a copy of s in which change has been applied to one server.
func (s State) with(server int, change func(*Server)) State {
	s = slices.Clone(s)
	change(&s[server])
	return s
}

// lowerTerms replaces each term that the user left unspecified (AnyTerm) with the lowest term that
// keeps the state legal. The state must already be legal. It chooses from terms, which must be
// sorted and whose last element must be legal wherever AnyTerm is.
func (s State) lowerTerms(terms []uint64, check func(State) error) State {
	open := s.Where(func(v Server) bool { return v.Term == AnyTerm })
	// Servers earlier in this order end up with lower terms. Put the servers that the user omitted
	// entirely last, so that if some server needs a higher term, it is one of them.
	slices.Reverse(open)
	sort.SliceStable(open, func(a, b int) bool { return !s[open[a]].LeftOut && s[open[b]].LeftOut })
	lowest := slices.Clone(s)
	for _, i := range open {
		lowest[i].Term = State{s[i]}.NewestEntry()
	}
	if check(lowest) == nil {
		return lowest
	}
	// The first pass lowers terms only as far as the highest term that the user specified. Without
	// it, lowering one server's term could force another server's term above all the specified
	// ones.
	for _, floor := range []uint64{slices.Max(s.Terms()), 0} {
		for _, i := range open {
			first, _ := slices.BinarySearch(terms, max(floor, lowest[i].Term))
			inTerm := func(n int) State {
				return s.with(i, func(v *Server) { v.Term = min(v.Term, terms[first+n]) })
			}
			s = inTerm(sort.Search(len(terms)-first-1, func(n int) bool { return check(inTerm(n)) == nil }))
		}
	}
	return s
}
