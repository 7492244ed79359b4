package exam

import (
	"slices"
	"sort"
)

func (s State) unspecified() []int { return s.Where(func(v Server) bool { return v.LeftOut }) }

// Terms returns the terms or ballots that the disks show, in order, and zero.
func (s State) Terms() []uint64 {
	terms := []uint64{0}
	for _, server := range s {
		terms = append(append(terms, server.Log...), server.Term)
	}
	slices.Sort(terms)
	return slices.DeleteFunc(slices.Compact(terms), func(term uint64) bool { return term == AnyTerm })
}

// with returns a copy of a state in which one server is changed.
func (s State) with(server int, change func(*Server)) State {
	s = slices.Clone(s)
	change(&s[server])
	return s
}

// lowerTerms replaces each AnyTerm of a legal state by the lowest term that keeps it legal. The terms to choose
// from are sorted, and the last one is as good as AnyTerm.
func (s State) lowerTerms(terms []uint64, check func(State) error) State {
	open := s.Where(func(v Server) bool { return v.Term == AnyTerm })
	// The first server ends up lowest. So the servers that were left out are raised before those of the question.
	slices.Reverse(open)
	sort.SliceStable(open, func(a, b int) bool { return !s[open[a]].LeftOut && s[open[b]].LeftOut })
	lowest := slices.Clone(s)
	for _, i := range open {
		lowest[i].Term = State{s[i]}.NewestEntry()
	}
	if check(lowest) == nil {
		return lowest
	}
	// Without the first pass, lowering one server could force another one above every term of the question.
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
