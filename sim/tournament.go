package sim

// tournament is a tournament tree that finds the earliest event in about half the time of a binary
// heap (Knuth, The Art of Computer Programming, volume 3, section 5.2.3). Node n holds the earlier
// of the events in nodes 2n and 2n+1, so node 1 holds the overall winner. The second half of the
// nodes are the leaves, one for each slot.
//
// Each node stores an event as a single key, with the time in the high bits and the slot in the low
// bits. Ties are broken by comparing the events in the slab. Each empty slot has a distinct time
// that is later than that of any event.
type tournament struct {
	nodes  []uint64 // has length 2*slots
	slots  uint64   // always a power of two
	latest uint64   // maximum time that a key can represent; later times are clamped to it
}

// entrant packs an event's time and slot into the single integer key that the tree compares.
func (t *tournament) entrant(at int64, slot uint32) uint64 {
	return min(uint64(at), t.latest)*t.slots + uint64(slot)
}

// vacancy returns the tree's key for an empty slot, which sorts after the key of every event.
func (t *tournament) vacancy(slot uint32) uint64 {
	return (t.latest+1+uint64(slot))*t.slots + uint64(slot)
}

// set changes the key of a slot and updates the path to the root. The path depends only on the
// slot, so the processor has no branches to mispredict, and can start on the next event before the
// update reaches the root.
func (t *tournament) set(slab []event, slot uint32, e uint64) {
	nodes, slots := t.nodes, t.slots
	for n := slots + uint64(slot); ; {
		nodes[n] = e
		other := nodes[n^1]
		n /= 2
		if e^other < slots { // the times are equal, so use the slow path to break the tie
			t.playFrom(slab, n)
			return
		}
		if e = min(e, other); n == 1 {
			nodes[1] = e
			return
		}
	}
}

// playFrom recomputes node n and all of its ancestors.
func (t *tournament) playFrom(slab []event, n uint64) {
	for ; n > 0; n /= 2 {
		t.play(slab, n)
	}
}

// play sets node n to the earlier of its two children.
func (t *tournament) play(slab []event, n uint64) {
	winner, loser := min(t.nodes[2*n], t.nodes[2*n+1]), max(t.nodes[2*n], t.nodes[2*n+1])
	if winner^loser < t.slots && slab[t.slot(loser)].before(&slab[t.slot(winner)]) {
		winner = loser
	}
	t.nodes[n] = winner
}

// slot extracts the slot from a key.
func (t *tournament) slot(e uint64) uint32 { return uint32(e & (t.slots - 1)) }

// first returns the slot of the earliest event. It returns false if the tree is empty.
func (t *tournament) first() (slot uint32, ok bool) {
	if len(t.nodes) < 2 {
		return 0, false
	}
	return t.slot(t.nodes[1]), t.nodes[1] < t.vacancy(0)
}

// grow doubles the number of slots, to a minimum of 16, and rebuilds the tree.
func (t *tournament) grow(slab []event) {
	old := *t
	t.slots = max(16, 2*t.slots)
	t.latest = (1<<64-1)/t.slots - t.slots
	t.nodes = make([]uint64, 2*t.slots)
	for slot := range uint32(t.slots) {
		e := t.vacancy(slot)
		if uint64(slot) < old.slots && old.nodes[old.slots+uint64(slot)] != old.vacancy(slot) {
			e = t.entrant(slab[slot].at, slot)
		}
		t.nodes[t.slots+uint64(slot)] = e
	}
	for n := t.slots - 1; n > 0; n-- {
		t.play(slab, n)
	}
}
