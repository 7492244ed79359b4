package transactions

import (
	"fmt"
	"slices"
)

// addInitial adds edges that order each key's initial value before all other writes. Giving the
// initial transaction an early return time is not enough, because most levels ignore real-time
// order.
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

// checkInitial reports an anomaly if read s found no value in a key that has an initial value.
func (ix *index) checkInitial(t, k int32, s *Step) {
	if first := ix.given[k]; first != none && len(s.Seen) == 0 {
		ix.report("garbage-read", fmt.Sprintf("T1 found key %s empty, but the key has an initial value", s.Key), t, ix.versions[first].writer)
	}
}
