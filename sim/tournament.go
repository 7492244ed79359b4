package sim

// tournament finds the first of many events in half the time of a heap (Knuth, The Art of
// Computer Programming, volume 3, section 5.2.3). It is a binary tree of matches. The events in
// places 2n and 2n+1 meet, and the first of them moves on to place n, so place 1 has the winner.
// The events of the slots start in the last half of the places.
//
// In a place, an event is one number: its time, and in the lowest bits its slot. If the times are
// equal, the slab decides. A slot without an event has a time after all events, and no two of them
// have the same.
type tournament struct {
	nodes  []uint64 // twice as many as slots
	slots  uint64   // a power of two
	latest uint64   // the latest time of an event; later ones count as simultaneous
}

// entrant returns the number for an event's time and slot.
func (t *tournament) entrant(at int64, slot uint32) uint64 {
	return min(uint64(at), t.latest)*t.slots + uint64(slot)
}

// vacancy returns the number for a slot without an event.
func (t *tournament) vacancy(slot uint32) uint64 {
	return (t.latest+1+uint64(slot))*t.slots + uint64(slot)
}

// set changes the number of a slot. Which matches this affects depends only on the slot, so the
// processor never has to guess them, and begins the next event before the final.
func (t *tournament) set(slab []event, slot uint32, e uint64) {
	nodes, slots := t.nodes, t.slots
	for n := slots + uint64(slot); ; {
		nodes[n] = e
		other := nodes[n^1]
		n /= 2
		if e^other < slots { // the same time
			t.playFrom(slab, n)
			return
		}
		if e = min(e, other); n == 1 {
			nodes[1] = e
			return
		}
	}
}

// playFrom plays the match for a place, and all later ones.
func (t *tournament) playFrom(slab []event, n uint64) {
	for ; n > 0; n /= 2 {
		t.play(slab, n)
	}
}

// play fills a place with the winner of its match.
func (t *tournament) play(slab []event, n uint64) {
	winner, loser := min(t.nodes[2*n], t.nodes[2*n+1]), max(t.nodes[2*n], t.nodes[2*n+1])
	if winner^loser < t.slots && slab[t.slot(loser)].before(&slab[t.slot(winner)]) {
		winner = loser
	}
	t.nodes[n] = winner
}

// slot returns the slot in an event's number.
func (t *tournament) slot(e uint64) uint32 { return uint32(e & (t.slots - 1)) }

// first returns the slot of the first event. It returns false if there is none.
func (t *tournament) first() (slot uint32, ok bool) {
	if len(t.nodes) < 2 {
		return 0, false
	}
	return t.slot(t.nodes[1]), t.nodes[1] < t.vacancy(0)
}

// grow doubles the number of slots, and makes it at least 16.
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
