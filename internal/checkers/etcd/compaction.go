package etcd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
)

// floorOf returns the compaction revision that o's response implies, and reports whether it implies
// one.
func floorOf(o *operation) (revision int64, shows bool) {
	switch {
	case o.unknown:
	case o.kind == compact && o.rejection != future:
		return o.argument, true
	case o.kind == read && o.rejection == compacted:
		return min(o.argument, math.MaxInt64-1) + 1, true
	}
	return 0, false
}

// checkOldRevisions checks the reads and compactions that specify a revision. If such a request
// succeeded, the revision must have existed and not been compacted. If the request was rejected,
// the stated reason must have been true.
func (c *checker) checkOldRevisions() string {
	floors := c.floors()
	slices.SortStableFunc(floors, func(a, b bound) int { return cmp.Compare(c.returned(a.by), c.returned(b.by)) })
	highest := slices.Clone(floors) // highest[i] is the highest compaction revision in floors[:i+1]
	for i := 1; i < len(highest); i++ {
		if highest[i].revision <= highest[i-1].revision {
			highest[i] = highest[i-1]
		}
	}
	compactions, complete := c.compactions(), c.isComplete()
	for i := range c.operations {
		o := &c.operations[i]
		if o.unknown || o.kind != compact && (o.kind != read || o.argument == 0 && o.rejection == accepted) {
			continue
		}
		before := bound{revision: math.MinInt64}
		if n := sort.Search(len(floors), func(n int) bool { return c.returned(floors[n].by) >= o.call }); n > 0 {
			before = highest[n-1]
		}
		explains := func(compaction *operation) bool { return mayExplain(compaction, o) }
		wrong := ""
		switch proof, exists := c.tooLate(o, o.argument); {
		case o.rejection == future && exists:
			wrong = fmt.Sprintf("it reported revision %d as a future revision, but %s", o.argument, c.describeReached(proof))
		case o.rejection == compacted && (o.kind == read && o.argument == 0 || complete && !slices.ContainsFunc(compactions, explains)):
			wrong = fmt.Sprintf("it reported revision %d as compacted, but no such compaction had been requested", o.argument)
		case o.rejection != accepted:
		case o.argument < before.revision || o.kind == compact && o.argument == before.revision:
			wrong = fmt.Sprintf("it succeeded for revision %d, but %s had already shown that the store was compacted up to revision %d", o.argument, lower(c.name(before.by)), before.revision)
		case o.kind == read && o.revision > 0 && o.argument > o.revision:
			wrong = fmt.Sprintf("it read revision %d, but the store was only at revision %d", o.argument, o.revision)
		case o.revision > 0 && o.argument > o.revision:
			wrong = fmt.Sprintf("it succeeded for revision %d, which the store had not reached", o.argument)
		}
		if wrong != "" {
			return c.blame(int32(i), wrong)
		}
	}
	return ""
}

// checkCompactionsDiffer checks that no revision was compacted twice, even by concurrent requests.
func (c *checker) checkCompactionsDiffer() string {
	succeeded := make(map[int64]int32)
	for i := range c.operations {
		o := &c.operations[i]
		if o.kind != compact || o.rejection != accepted || o.unknown {
			continue
		}
		if other, twice := succeeded[o.argument]; twice {
			return fmt.Sprintf("%s and %s both succeeded for revision %d.", c.name(other), lower(c.name(int32(i))), o.argument)
		}
		succeeded[o.argument] = int32(i)
	}
	return ""
}

// floors returns the minimum compaction revision that each response implies. If a revision was
// reported as compacted, one of the compactions that may explain the response must have succeeded.
func (c *checker) floors() (all []bound) {
	compactions, complete := c.compactions(), c.isComplete()
	for i := range c.operations {
		o := &c.operations[i]
		revision, shows := floorOf(o)
		if !shows {
			continue
		}
		if o.rejection == compacted && complete {
			lowest := slices.IndexFunc(compactions, func(compaction *operation) bool { return mayExplain(compaction, o) })
			if lowest < 0 {
				continue // checkOldRevisions reports the response
			}
			revision = compactions[lowest].argument
		}
		all = append(all, bound{int32(i), revision})
	}
	return all
}

// isComplete reports whether the history begins with an empty store, and thus includes every
// compaction.
func (c *checker) isComplete() bool { return len(c.known) == 0 || c.start() == 1 }

// compactions returns the compactions that may have succeeded, sorted by revision.
func (c *checker) compactions() (all []*operation) {
	for i := range c.operations {
		if o := &c.operations[i]; o.kind == compact && o.rejection == accepted {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *operation) int { return cmp.Compare(a.argument, b.argument) })
	return all
}

// mayExplain reports whether a compaction may be the reason that o's revision was reported as
// compacted.
func mayExplain(compaction, o *operation) bool {
	needed, _ := floorOf(o)
	return compaction.argument >= needed && compaction.call <= o.ret
}

// impliedRevisions returns the minimum store revision that each response to a compaction or a read
// of a past revision implies. A revision can be read or compacted only if it exists. A compaction
// also follows every successful read of a revision that it discards.
func (c *checker) impliedRevisions() (all []bound) {
	readAt := make([]int64, len(c.stale)+1) // readAt[n] is the highest store revision in c.stale[:n]
	for n, i := range c.stale {
		o := &c.operations[i]
		readAt[n+1] = max(readAt[n], o.revision)
		if o.revision <= 0 {
			all = append(all, bound{i, o.argument})
		}
	}
	for _, floor := range c.floors() {
		discarded := sort.Search(len(c.stale), func(n int) bool { return c.operations[c.stale[n]].argument >= floor.revision })
		all = append(all, bound{floor.by, max(floor.revision, readAt[discarded])})
	}
	return all
}
