package etcd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
)

// floor records that the store had been compacted up to a revision by the time a particular
// operation returned.
type floor struct {
	by       int32
	revision int64
}

// floorOf returns the compaction revision that o's response implies, and reports whether it implies
// one.
func floorOf(o *operation) (revision int64, shows bool) {
	switch {
	case o.unknown:
	case o.kind == compact && o.rejection != future:
		return o.argument, true
	case o.kind == read && o.rejection == compacted:
		return o.argument + 1, true
	}
	return 0, false
}

// checkOldRevisions checks the reads and compactions that specify a revision. If such a request
// succeeded, the revision must have existed and not been compacted. If the request was rejected,
// the stated reason must have been true.
func (c *checker) checkOldRevisions() string {
	var floors []floor
	var compactions []*operation // compactions that may have succeeded
	for i := range c.operations {
		o := &c.operations[i]
		if revision, shows := floorOf(o); shows {
			floors = append(floors, floor{int32(i), revision})
		}
		if o.kind == compact && o.rejection == accepted {
			compactions = append(compactions, o)
		}
	}
	slices.SortStableFunc(floors, func(a, b floor) int { return cmp.Compare(c.returned(a.by), c.returned(b.by)) })
	highest := slices.Clone(floors) // highest[i] is the highest compaction revision in floors[:i+1]
	for i := 1; i < len(highest); i++ {
		if highest[i].revision <= highest[i-1].revision {
			highest[i] = highest[i-1]
		}
	}
	complete := len(c.known) == 0 || c.start() == 1
	for i := range c.operations {
		o := &c.operations[i]
		if o.unknown || o.kind != compact && (o.kind != read || o.argument == 0 && o.rejection == accepted) {
			continue
		}
		before := floor{revision: math.MinInt64}
		if n := sort.Search(len(floors), func(n int) bool { return c.returned(floors[n].by) >= o.call }); n > 0 {
			before = highest[n-1]
		}
		needed, _ := floorOf(o)
		explains := func(other *operation) bool { return other.argument >= needed && other.call <= o.ret }
		wrong := ""
		switch other, exists := c.tooLate(o, o.argument); {
		case o.rejection == future && exists:
			wrong = fmt.Sprintf("it reported revision %d as a future revision, but %s had already returned revision %d", o.argument, lower(c.name(other)), c.operations[other].revision)
		case o.rejection == compacted && (o.kind == read && o.argument == 0 || complete && !slices.ContainsFunc(compactions, explains)):
			wrong = fmt.Sprintf("it reported revision %d as compacted, but no such compaction had been requested", o.argument)
		case o.rejection != accepted:
		case o.argument < before.revision || o.kind == compact && o.argument == before.revision:
			wrong = fmt.Sprintf("it succeeded for revision %d, but %s had already shown that the store was compacted up to revision %d", o.argument, lower(c.name(before.by)), before.revision)
		case o.kind == read && o.revision > 0 && o.argument > o.revision:
			wrong = fmt.Sprintf("it read revision %d, but the store was only at revision %d", o.argument, o.revision)
		case o.argument > c.latestBy(o):
			wrong = fmt.Sprintf("it succeeded for revision %d, which the store had not reached", o.argument)
		}
		if wrong != "" {
			return c.blame(int32(i), wrong)
		}
	}
	return ""
}

// latestBy returns an upper bound on the store's revision at the time o returned.
func (c *checker) latestBy(o *operation) int64 {
	if o.revision > 0 {
		return o.revision
	}
	last := int64(1)
	for _, i := range c.known {
		switch other := &c.operations[i]; {
		case other.call <= o.ret:
			last = other.revision
		case c.wrote(other):
			return other.revision - 1
		default:
			return other.revision
		}
	}
	for _, i := range c.lost {
		if c.operations[i].call <= o.ret {
			last++
		}
	}
	return last
}
