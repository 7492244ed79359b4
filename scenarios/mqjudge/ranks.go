package mqjudge

import (
	"cmp"
	"iter"
	"slices"
	"sort"
)

// rank is a sort key for the delivery order of a queue's messages. It orders them by descending
// priority, and then by position.
type rank uint64

// highestRank is a delivery-order key that sorts after the key of every message.
const highestRank = ^rank(0)

func rankOf(priority uint8, place uint64) rank { return rank(^priority)<<56 | rank(place) }

// rankTree is a segment tree that finds the elements in a range whose rank is at least a given
// value, without scanning the range. Without it, the rules would compare each message in a backlog
// with every delivery that occurred while the message was waiting.
//
// The second half of the slice holds the leaves. Each earlier element is the maximum of its two
// children.
type rankTree []rank

func newRankTree[T any](list []T, rankOf func(T) rank) rankTree {
	leaves := 1
	for leaves < len(list) {
		leaves *= 2
	}
	t := make(rankTree, 2*leaves)
	for i, element := range list {
		t[leaves+i] = rankOf(element)
	}
	for i := leaves - 1; i > 0; i-- {
		t[i] = max(t[2*i], t[2*i+1])
	}
	return t
}

// atLeast yields the indexes in [from, to) whose rank is at least minRank.
func (t rankTree) atLeast(minRank rank, from, to int) iter.Seq[int] {
	return func(yield func(int) bool) {
		var visit func(node, first, end int) bool
		visit = func(node, first, end int) bool {
			switch middle := (first + end) / 2; {
			case t[node] < minRank || end <= from || first >= to:
				return true
			case end-first == 1:
				return yield(first)
			default:
				return visit(2*node, first, middle) && visit(2*node+1, middle, end)
			}
		}
		if from < to {
			visit(1, 0, len(t)/2)
		}
	}
}

// ranked is a list that is sorted by a key, such as a time, and indexed by rank.
type ranked[T any] struct {
	list []T
	key  func(T) int64
	tree rankTree
}

func newRanked[T any](list []T, key func(T) int64, rankOf func(T) rank) ranked[T] {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
	return ranked[T]{list, key, newRankTree(list, rankOf)}
}

// between yields the elements whose key is in [from, to) and whose rank is at least minRank.
func (r ranked[T]) between(from, to int64, minRank rank) iter.Seq[T] {
	index := func(key int64) int {
		return sort.Search(len(r.list), func(i int) bool { return r.key(r.list[i]) >= key })
	}
	return func(yield func(T) bool) {
		for i := range r.tree.atLeast(minRank, index(from), index(to)) {
			if !yield(r.list[i]) {
				return
			}
		}
	}
}
