package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// none is the sentinel for an absent index, such as that of a missing operation.
const none int32 = -1

// registerMonitor checks a register history in which no value is written twice, so that each read
// identifies the write that it observed. It uses the zone algorithm (Gibbons and Korach, "Testing
// Shared Memories", 1997, §4) with two extensions of our own: swaps link zones together, and misses
// are inserted afterwards. A swap is a CompareAndSwap that returned true, and a miss is one that
// returned false.
//
// A cluster consists of a value's write and all of its reads. The initial value forms a cluster
// without a write. Clusters cannot interleave in a linearization, because an overwritten value
// never reappears. A swap places the cluster of its new value immediately after the cluster of its
// old value. Clusters linked in this way form a block with a fixed internal order, although most
// blocks contain a single cluster. It remains to order the blocks.
//
// Let f be the earliest return time of a block's operations, and s the latest call time. Block A
// must precede block B if and only if some operation in A returned before some operation in B was
// called, that is, if f(A) < s(B). An order exists if and only if these constraints are acyclic,
// which holds if and only if no two blocks have both f(A) < s(B) and f(B) < s(A). Proof: on a
// shortest cycle, let M be the block with the smallest f, and P its predecessor. Every block N on
// the cycle has a predecessor Q with f(Q) < s(N), so f(M) ≤ f(Q) < s(N). Thus M must precede every
// block on the cycle, including P, while P must precede M.
//
// Call [f, s] a forward zone if f < s, and [s, f] a backward zone otherwise. Two blocks conflict if
// and only if they are overlapping forward zones, or one is a backward zone strictly inside the
// other's forward zone. Sort the blocks by min(f, s), with backward zones first on ties. Block B
// then conflicts with an earlier block if and only if f(B) < s(A) for some earlier A. If there is
// no such pair, the sorted order satisfies every constraint.
//
// Unknown outcomes: a write whose value was observed took effect, and is treated as returning at
// infinity. A write whose value was not observed is assumed never to take effect. If there are no
// misses, this preserves the verdict, by the proof at removableFromRegister. Each miss is inserted
// into a suitable gap in the order. If no gap is suitable, a different order might still work, so
// the monitor leaves the history to Porcupine.
func registerMonitor(p objectHistory) finding {
	z := zones{objectHistory: p}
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

// cluster groups the write of a value with the reads that returned it.
type cluster struct {
	writer   int32 // the operation that wrote the value, or none for the initial value
	next     int32 // the value that replaced this one through a successful CompareAndSwap, as a cluster index, or none
	linked   bool  // whether a CompareAndSwap wrote this value, so that it directly follows another value
	happened bool
	reads    zone
	count    int32 // number of reads
}

// zone summarises the real-time ordering constraints on a group of operations.
type zone struct {
	f, s           int64 // earliest return time and latest call time
	returns, calls int32 // the operations that determine f and s, or none
}

var emptyZone = zone{f: math.MaxInt64, s: math.MinInt64, returns: none, calls: none}

// add updates the group's earliest return time and latest call time with operation i. An operation
// that never returned affects only the latest call time.
func (z *zone) add(i int32, op times) {
	if op.Outcome == OutcomeOK && (z.returns == none || op.Return < z.f) {
		z.f, z.returns = op.Return, i
	}
	if z.calls == none || op.Call > z.s {
		z.s, z.calls = op.Call, i
	}
}

func (z *zone) join(other zone) {
	returnsEarlier := other.returns != none && other.f < z.f
	if z.returns == none || returnsEarlier {
		z.f, z.returns = other.f, other.returns
	}
	callsLater := other.calls != none && other.s > z.s
	if z.calls == none || callsLater {
		z.s, z.calls = other.s, other.calls
	}
}

// block is a chain of register values, each written by a CompareAndSwap from the previous value.
// Their writes and reads must be contiguous in any linearization.
type block struct {
	zone
	first int32 // index of the first cluster in the chain
}

// zones holds the state of the register checker, registerMonitor. Each step of the algorithm
// returns VerdictOK if the next step should run.
type zones struct {
	objectHistory
	byValue  map[any]int32
	clusters []cluster
	readOf   []int32 // for each operation, the index in clusters of the value that it read, or none
	misses   []int32
	blocks   []block
	core     []int32 // operations that prove the violation
}

// initial is the index in zones.clusters of the register's initial value.
const initial int32 = 0

// collectWrites creates a cluster (a write and the reads that observe it) for each written value.
// It returns VerdictUnknown if a value is written twice.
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

// addCluster starts tracking the write and reads of value. It returns false if value is already
// tracked.
func (z *zones) addCluster(value any, writer int32) bool {
	if _, known := z.byValue[mapKey(value)]; known {
		return false
	}
	z.byValue[mapKey(value)] = int32(len(z.clusters))
	z.clusters = append(z.clusters, cluster{writer: writer, next: none, reads: emptyZone})
	return true
}

// collectReads groups each successful read with the write of the value that it returned. It reports
// a violation if that value was never written.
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

// linkSwaps determines which writes took effect, and links each value written by a CompareAndSwap
// to the value that it replaced. It reports a violation if the old value was never written, or if
// two swaps replaced the same value.
func (z *zones) linkSwaps() Verdict {
	for c := range z.clusters {
		happened := c != int(initial) && (z.clusters[c].count > 0 || z.when(z.clusters[c].writer).Outcome == OutcomeOK)
		if !happened {
			continue
		}
		// A swap's old value must have been written, even if that write has an unknown outcome.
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

// formBlocks merges each chain of values linked by CompareAndSwap operations into one block. The
// order within a block is fixed: each write is followed by the reads of its value, and then by the
// next write. formBlocks reports a violation if this order contradicts real time, or if the swaps
// form a cycle.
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

// sortBlocks sorts the blocks (groups of writes and reads that must be contiguous) into an order
// that respects real time, or finds two blocks that must each precede the other. The initial
// value's block always comes first, because that value precedes all writes.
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

// forward returns 1 if some operation in b returned before another was called, and 0 if they all
// overlap. It is used as a sort key.
func (b block) forward() int {
	if b.f < b.s {
		return 1
	}
	return 0
}
