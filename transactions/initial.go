package transactions

import (
	"fmt"
	"slices"
)

// addInitial puts the initial state of each key before all other writes. Most levels
// don't keep the order of time, so an early return wouldn't do that.
func (ix *index) addInitial(g *graph, readers groups) {
	for k, first := range ix.given {
		if first == none {
			continue
		}
		initial := ix.versions[first].writer
		others := slices.DeleteFunc(ix.writers(int32(k), false), func(t int32) bool { return t == initial })
		writers := newFan(g, others)
		writers.add(initial, ww, first)
		if ix.lists[k] || ix.level.skew == skewAny {
			continue
		}
		for _, r := range readers.of(first) {
			writers.add(r, rw, first)
		}
	}
}

// checkInitial checks that a read doesn't show a key as it was before its initial state.
func (ix *index) checkInitial(t, k int32, s *Step) {
	if first := ix.given[k]; first != none && len(s.Seen) == 0 {
		ix.report("garbage-read", fmt.Sprintf("T1 read nothing in key %s, but the key had a value from the start", s.Key), t, ix.versions[first].writer)
	}
}
