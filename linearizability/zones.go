package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// none means no operation, cluster or position.
const none int32 = -1

// registerMonitor is the monitor of a register to which no value is written twice, so
// that each read shows which write it saw. It uses the algorithm of zones (Gibbons and
// Korach, "Testing Shared Memories", 1997, §4) with two additions of our own: swaps
// connect zones, and misses are added afterwards.
//
// A cluster is a value with the operation that wrote it and all reads of it. The
// initial value is a cluster without a write. In a linearization, clusters don't
// overlap, because a value never returns. A swap (a CompareAndSwap that returned true)
// puts the cluster of its new value directly after that of its old value. Clusters that
// are connected in this way form a block with a fixed internal order. Most blocks
// consist of a single cluster. It remains to find an order of the blocks.
//
// Let f be the earliest return of a block's operations, and s the latest call. Block A
// must come before B if and only if an operation of A returned before one of B was
// called, that is, f(A) < s(B). An order therefore exists if and only if these
// constraints have no cycle. This is the case if and only if there are no two blocks
// with f(A) < s(B) and f(B) < s(A). Proof: on a shortest cycle, let M be the block with
// the smallest f, and P the block before it. Each block N of the cycle has a
// predecessor Q with f(Q) < s(N), so f(M) ≤ f(Q) < s(N). M must therefore come before
// all of them, including P, and P before M.
//
// Call [f, s] a forward zone if f < s, and [s, f] a backward zone otherwise. Two blocks
// contradict each other if and only if they are overlapping forward zones, or a
// backward zone is strictly inside a forward one. Sort the blocks by min(f, s), with
// backward zones first on ties. Then a block B contradicts an earlier one if and only
// if f(B) < s(A) for some earlier A. If there is no such pair, the sorted order is
// valid, because f(B) < s(A) never holds for A before B.
//
// Unknown outcomes: a write whose value was seen did happen, and returned at the end of
// time. A write whose value was not seen never happens. If there are no misses, this
// doesn't change the verdict, by the proof at removableFromRegister. A miss is put into
// a suitable gap of the order. If there is none, another order might have one, and
// Porcupine must search for it.
func registerMonitor(p part) finding {
	z := zones{part: p}
	steps := []func() Verdict{z.collectWrites, z.collectReads, z.linkSwaps, z.formBlocks, z.sortBlocks}
	for _, step := range steps {
		switch step() {
		case VerdictUnknown:
			return finding{}
		case VerdictViolation:
			return finding{verdict: VerdictViolation, core: p.pick(z.core)}
		}
	}
	order := z.order()
	if len(z.misses) > 0 {
		var all bool
		order, all = z.fitMisses(order)
		if !all {
			return finding{}
		}
	}
	return finding{verdict: VerdictOK, order: order}
}

// cluster is a value with the operations that wrote and read it.
type cluster struct {
	writer   int32 // none for the initial value
	next     int32 // the cluster directly after this one because of a swap, or none
	linked   bool  // whether a swap puts it directly after another cluster
	happened bool
	reads    zone
	count    int32 // number of reads
}

// zone describes what the times of some operations say about their order.
type zone struct {
	f, s           int64 // the earliest return and the latest call
	returns, calls int32 // the operations with these times, or none
}

var emptyZone = zone{f: math.MaxInt64, s: math.MinInt64, returns: none, calls: none}

// add adds an operation. An operation without a return can't have the earliest one.
func (z *zone) add(i int32, op times) {
	if op.Outcome == OutcomeOK && (z.returns == none || op.Return < z.f) {
		z.f, z.returns = op.Return, i
	}
	if z.calls == none || op.Call > z.s {
		z.s, z.calls = op.Call, i
	}
}

func (z *zone) join(other zone) {
	if z.returns == none || other.returns != none && other.f < z.f {
		z.f, z.returns = other.f, other.returns
	}
	if z.calls == none || other.calls != none && other.s > z.s {
		z.s, z.calls = other.s, other.calls
	}
}

// block is a chain of connected clusters.
type block struct {
	zone
	first int32 // the first cluster
}

// zones is the state of the algorithm. Its steps return VerdictOK to continue.
type zones struct {
	part
	byValue  map[any]int32
	clusters []cluster
	readOf   []int32 // by operation: the cluster that it read, or none
	misses   []int32
	blocks   []block
	core     []int32 // the core of the violation
}

// initial is the cluster of the initial value.
const initial int32 = 0

// collectWrites creates a cluster for each value.
func (z *zones) collectWrites() Verdict {
	writes := 1
	for i := range z.len() {
		if _, isRead := z.at(i).Input.(Read); !isRead {
			writes++
		}
	}
	z.byValue = make(map[any]int32, writes)
	z.clusters = make([]cluster, 0, writes)
	z.addCluster(nil, none)
	z.clusters[initial].happened = true
	for i := range z.len() {
		op := z.at(i)
		if op.Outcome == OutcomeFailed {
			continue
		}
		fresh := true
		switch in := op.Input.(type) {
		case Write:
			fresh = z.addCluster(in.Value, i)
		case CompareAndSwap:
			if op.Outcome == OutcomeOK && op.Output == false {
				z.misses = append(z.misses, i)
			} else {
				fresh = z.addCluster(in.New, i)
			}
		}
		if !fresh {
			return VerdictUnknown
		}
	}
	return VerdictOK
}

// addCluster creates a cluster. It returns false if the value already has one.
func (z *zones) addCluster(value any, writer int32) bool {
	if _, known := z.byValue[mapKey(value)]; known {
		return false
	}
	z.byValue[mapKey(value)] = int32(len(z.clusters))
	z.clusters = append(z.clusters, cluster{writer: writer, next: none, reads: emptyZone})
	return true
}

// collectReads adds each read to the cluster of its value. It is a violation if the
// value was never written.
func (z *zones) collectReads() Verdict {
	z.readOf = make([]int32, z.len())
	for i := range z.len() {
		z.readOf[i] = none
		op := z.at(i)
		if _, isRead := op.Input.(Read); !isRead || op.Outcome != OutcomeOK {
			continue
		}
		c, known := z.byValue[mapKey(op.Output)]
		if !known {
			z.core = []int32{i}
			return VerdictViolation
		}
		z.readOf[i] = c
		z.clusters[c].reads.add(i, z.when(i))
		z.clusters[c].count++
	}
	return VerdictOK
}

// linkSwaps finds the clusters that happened. It connects clusters that were written by a
// swap to the cluster of the old value. Two swaps of the same value are a violation.
func (z *zones) linkSwaps() Verdict {
	for c := range z.clusters {
		happened := c != int(initial) && (z.clusters[c].count > 0 || z.when(z.clusters[c].writer).Outcome == OutcomeOK)
		if !happened {
			continue
		}
		// A swapped value must have existed, even if its write has an unknown outcome.
		for at := int32(c); at != none && !z.clusters[at].happened; {
			z.clusters[at].happened = true
			swap, isSwap := z.at(z.clusters[at].writer).Input.(CompareAndSwap)
			if !isSwap {
				break
			}
			old, known := z.byValue[mapKey(swap.Old)]
			switch {
			case !known:
				z.core = z.evidence(at)
				return VerdictViolation
			case z.clusters[old].next != none:
				z.core = append(z.chainTo(old), z.evidence(at)...)
				z.core = append(z.core, z.evidence(z.clusters[old].next)...)
				return VerdictViolation
			}
			z.clusters[old].next, z.clusters[at].linked = at, true
			at = old
		}
	}
	return VerdictOK
}

// formBlocks follows the connections. The order inside a block is fixed: each write is
// followed by the reads of its value, and these by the next write. It is a violation if
// an operation returned before an earlier one in this order was called, or if a chain
// of swaps has no beginning.
func (z *zones) formBlocks() Verdict {
	formed := make([]bool, len(z.clusters))
	z.blocks = make([]block, 0, len(z.clusters))
	for first := range z.clusters {
		if z.clusters[first].linked || !z.clusters[first].happened {
			continue
		}
		b := block{emptyZone, int32(first)}
		for c := b.first; c != none; c = z.clusters[c].next {
			formed[c] = true
			writer := emptyZone
			if i := z.clusters[c].writer; i != none {
				writer.add(i, z.when(i))
			}
			for _, group := range []zone{writer, z.clusters[c].reads} {
				if group.returns != none && b.calls != none && group.f < b.s {
					z.core = append(z.chainTo(c), z.evidence(c)...)
					z.core = append(z.core, group.returns, b.calls)
					return VerdictViolation
				}
				b.join(group)
			}
		}
		z.blocks = append(z.blocks, b)
	}
	for c := range z.clusters {
		if z.clusters[c].happened && !formed[c] {
			z.core = z.cycleOf(int32(c))
			return VerdictViolation
		}
	}
	return VerdictOK
}

// sortBlocks sorts the blocks, or finds two that contradict each other. The block of
// the initial value comes first, because that value existed before all writes.
func (z *zones) sortBlocks() Verdict {
	slices.SortFunc(z.blocks[1:], func(a, b block) int {
		return cmp.Or(cmp.Compare(min(a.f, a.s), min(b.f, b.s)), cmp.Compare(a.forward(), b.forward()))
	})
	latest := 0
	for i := 1; i < len(z.blocks); i++ {
		a, b := z.blocks[latest], z.blocks[i]
		if a.calls != none && b.f < a.s {
			z.core = append(z.witnesses(a), z.witnesses(b)...)
			return VerdictViolation
		}
		if a.calls == none || b.s > a.s {
			latest = i
		}
	}
	return VerdictOK
}

// forward returns 1 for a forward zone, otherwise 0.
func (b block) forward() int {
	if b.f < b.s {
		return 1
	}
	return 0
}
