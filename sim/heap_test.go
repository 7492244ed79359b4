package sim

import (
	"math"
	"math/bits"
)

// heap is a priority queue with which BenchmarkEngine compares the simulator. Each node has four
// children, which are one element of groups and so share a cache line. The children of node n are
// groups[n], and they are the nodes 4n+1 to 4n+4.
type heap struct {
	root   entry // node 0
	groups [][4]entry
	length int
}

// entry is the position of an event in the order. Its key consists of a sequence number
// (high bits) and the event's slot in the slab (low bits).
type entry struct {
	at  int64
	key uint64
}

// last is after every other entry.
var last = entry{math.MaxInt64, math.MaxUint64}

func (h *heap) node(n int) *entry {
	if n == 0 {
		return &h.root
	}
	return &h.groups[(n-1)/4][(n-1)%4]
}

func (h *heap) push(e entry) {
	n := h.length
	h.length++
	if n > 4*len(h.groups) {
		h.groups = append(h.groups, [4]entry{last, last, last, last})
	}
	for ; n > 0 && e.before(h.node((n-1)/4)); n = (n - 1) / 4 {
		*h.node(n) = *h.node((n - 1) / 4)
	}
	*h.node(n) = e
}

// replace removes the root, which is the first entry, and adds another one. It finds the first of
// four children without branches, because the processor could not predict which one it is.
func (h *heap) replace(e entry) {
	place := &h.root
	for n := 0; n < len(h.groups); {
		group := &h.groups[n]
		left, right := group[1].less(&group[0]), 2+group[3].less(&group[2])
		first := left + (right-left)&-group[right&3].less(&group[left&3])
		child := &group[first&3]
		if !child.before(&e) {
			break
		}
		*place = *child
		place = child
		n = 4*n + first + 1
	}
	*place = e
}

func (e *entry) before(b *entry) bool { return e.at < b.at || e.at == b.at && e.key < b.key }

// less returns 1 if a is before b, and otherwise 0.
func (e *entry) less(b *entry) int {
	_, borrow := bits.Sub64(e.key, b.key, 0)
	_, borrow = bits.Sub64(uint64(e.at), uint64(b.at), borrow)
	return int(borrow)
}
