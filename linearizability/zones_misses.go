package linearizability

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// fitMisses inserts the misses into an order of the other operations, each into the
// first suitable gap. It returns false if one of them has none.
//
// Gap p is before the p-th operation. A miss that was called at c and returned at r
// fits there if and only if all later operations returned at c or later, all earlier
// operations were called at r or earlier, the same holds for the other misses, and the
// value there is not the one that the miss expected. For a given order, the first
// suitable gap is best, because a later one could only restrict the following misses.
func (z *zones) fitMisses(order []int32) ([]int32, bool) {
	n := len(order)
	minReturn := make([]int64, n+1) // of the operations from p on
	minReturn[n] = math.MaxInt64
	for p := n - 1; p >= 0; p-- {
		minReturn[p] = minReturn[p+1]
		if op := z.when(order[p]); op.Outcome == OutcomeOK {
			minReturn[p] = min(minReturn[p], op.Return)
		}
	}
	maxCall := make([]int64, n+1) // of the operations before p
	maxCall[0] = math.MinInt64
	for p, i := range order {
		maxCall[p+1] = max(maxCall[p], z.when(i).Call)
	}
	held := z.gapsByCluster(order)

	byCall, byReturn := slices.Clone(z.misses), slices.Clone(z.misses)
	slices.SortStableFunc(byCall, func(a, b int32) int { return cmp.Compare(z.when(a).Call, z.when(b).Call) })
	slices.SortStableFunc(byReturn, func(a, b int32) int { return cmp.Compare(z.when(a).Return, z.when(b).Return) })
	gapOf := make(map[int32]int, len(z.misses))
	earliest := 0 // no gap before that of a miss that had already returned
	for _, i := range byCall {
		miss := z.at(i)
		for len(byReturn) > 0 && z.when(byReturn[0]).Return < miss.Call {
			earliest = max(earliest, gapOf[byReturn[0]])
			byReturn = byReturn[1:]
		}
		gap := max(earliest, sort.Search(n, func(p int) bool { return minReturn[p] >= miss.Call }))
		if c, known := z.byValue[mapKey(miss.Input.(CompareAndSwap).Old)]; known {
			if first, last := held[c][0], held[c][1]; int(first) <= gap && gap <= int(last) {
				gap = int(last) + 1
			}
		}
		if gap > n || maxCall[gap] > miss.Return {
			return nil, false
		}
		gapOf[i] = gap
	}
	slices.SortStableFunc(byCall, func(a, b int32) int { return cmp.Compare(gapOf[a], gapOf[b]) })
	merged := make([]int32, 0, n+len(byCall))
	for p := range n + 1 {
		for len(byCall) > 0 && gapOf[byCall[0]] == p {
			merged = append(merged, byCall[0])
			byCall = byCall[1:]
		}
		if p < n {
			merged = append(merged, order[p])
		}
	}
	return merged, true
}

// gapsByCluster returns the first and last gap at which each cluster is the current
// value. If a cluster never happened, the last gap is before the first.
func (z *zones) gapsByCluster(order []int32) [][2]int32 {
	held := make([][2]int32, len(z.clusters))
	for c := range held {
		held[c] = [2]int32{0, none}
	}
	at := initial
	held[initial] = [2]int32{0, 0}
	for p, i := range order {
		if z.readOf[i] == none {
			at = z.clusterOfWriter(i)
			held[at][0] = int32(p + 1)
		}
		held[at][1] = int32(p + 1)
	}
	return held
}

func (z *zones) clusterOfWriter(i int32) int32 {
	value, _ := written(z.at(i))
	return z.byValue[mapKey(value)]
}
