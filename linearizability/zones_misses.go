package linearizability

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// fitMisses inserts each miss (a CompareAndSwap that returned false) into the first suitable gap in
// order. It returns false if some miss has no suitable gap.
//
// Gap p lies just before operation p. A miss with call time c and return time r fits there if and
// only if all later operations returned at or after c, all earlier operations were called at or
// before r, the same holds for the other misses, and the register's value at the gap differs from
// the value that the miss expected. For a fixed order, the first suitable gap is optimal, because a
// later gap could only constrain the subsequent misses further.
func (z *zones) fitMisses(order []int32) ([]int32, bool) {
	n := len(order)
	minReturn := make([]int64, n+1) // minReturn[p] is the earliest return time in order[p:]
	minReturn[n] = math.MaxInt64
	for p := n - 1; p >= 0; p-- {
		minReturn[p] = minReturn[p+1]
		if op := z.when(order[p]); op.Outcome == OutcomeOK {
			minReturn[p] = min(minReturn[p], op.Return)
		}
	}
	maxCall := make([]int64, n+1) // maxCall[p] is the latest call time in order[:p]
	maxCall[0] = math.MinInt64
	for p, i := range order {
		maxCall[p+1] = max(maxCall[p], z.when(i).Call)
	}
	held := z.gapsByCluster(order)

	byCall, byReturn := slices.Clone(z.misses), slices.Clone(z.misses)
	slices.SortStableFunc(byCall, func(a, b int32) int { return cmp.Compare(z.when(a).Call, z.when(b).Call) })
	slices.SortStableFunc(byReturn, func(a, b int32) int { return cmp.Compare(z.when(a).Return, z.when(b).Return) })
	gapOf := make(map[int32]int, len(z.misses))
	earliest := 0 // a failed CompareAndSwap cannot precede another that returned before it was called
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

// gapsByCluster returns, for each register value, the first and last insertion points in order at
// which the register holds that value. The range is empty if the value's write never took effect.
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
