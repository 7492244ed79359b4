package sim

// queue is a priority queue of scheduled events, ordered by time. Simultaneous events are ordered
// by when they were scheduled, unless shuffle is set.
//
// It uses four optimisations:
//
//   - Events never move. They are stored in a slab, and a tournament tree finds the earliest.
//   - Handling an event almost always schedules another, so the new event reuses the slot of the
//     event that was just taken. The removal and insertion then update the tree only once.
//   - Events that are due immediately use a separate FIFO queue.
//   - If the network latency is constant, messages use another FIFO queue.
type queue struct {
	later tournament
	// one plus the slot of an event that has been taken, but whose removal from the tournament tree
	// is deferred; zero if there is none
	stale uint32
	// FIFO queue for events whose times never decrease, which bypass the tournament tree; see
	// enqueueInOrder
	lane ring[uint32]
	// due is a FIFO queue of the events that were scheduled for the current time. They were all
	// scheduled after any event with the same time in the tournament tree or the other FIFO queue.
	due  ring[uint32]
	next uint64 // tie-breaking order of the next event

	slab []event
	free uint32 // slot+1 of the head of the free list, which is linked through event.order; zero if empty
	used int    // number of slots in use

	shuffle bool // whether to randomise the order of simultaneous events
	ties    stream
}

const slotBits = 24 // up to 16 million pending events

// orderState is a saved copy of the state that the queue uses to order simultaneous events.
type orderState struct {
	next uint64
	ties stream
}

// reservedPositions is the number of tie-breaking sequence numbers that reserveOrder sets aside for
// events that are added later. There are enough sequence numbers for at least 2^28 calls.
const reservedPositions = 1 << 12

// reserveOrder sets aside a range of the sequence numbers that order simultaneous events, so that
// events added later can be ordered as if they had been scheduled now. It returns the state needed
// to use that range.
func (q *queue) reserveOrder() orderState {
	kept := orderState{q.next, q.ties}
	q.next += reservedPositions
	return kept
}

// exchange swaps the queue's tie-breaking state with *p.
func (q *queue) exchange(p *orderState) {
	q.next, p.next = p.next, q.next
	q.ties, p.ties = p.ties, q.ties
}

// schedule adds an event at the given time, which must not be in the past.
func (q *queue) schedule(now, at int64, e event) { q.enqueue(now, at, q.store(e)) }

// enqueue schedules the event that is stored in slot. The time must not be in the past.
func (q *queue) enqueue(now, at int64, slot uint32) {
	e := &q.slab[slot]
	e.at = at
	switch {
	case q.shuffle:
		e.order = q.ties.Uint64()<<slotBits | uint64(slot)
	case at <= now:
		q.due.push(slot)
		return
	default:
		e.order = q.next
		q.next++
	}
	if slot+1 == q.stale {
		q.stale = 0
	}
	q.later.set(q.slab, slot, q.later.entrant(at, slot))
}

// enqueueInOrder is like enqueue, but faster if event times rarely decrease from one call to the
// next, as with messages that have a constant latency.
func (q *queue) enqueueInOrder(now, at int64, slot uint32) {
	if q.shuffle || at <= now || !q.lane.empty() && at < q.slab[*q.lane.back()].at {
		q.enqueue(now, at, slot)
		return
	}
	e := &q.slab[slot]
	e.at, e.order = at, q.next
	q.next++
	q.lane.push(slot)
}

func (q *queue) store(e event) uint32 {
	q.ensureFreeSlot()
	slot, stored := q.reserve()
	*stored = e
	return slot
}

// ensureFreeSlot grows the slab if it has no free slot. It is separate from reserve so that the
// compiler can inline both functions.
func (q *queue) ensureFreeSlot() {
	if q.free == 0 {
		q.extend()
	}
}

// reserve allocates a slot and returns it together with a pointer to its event, which may still
// contain stale data. The caller must call ensureFreeSlot first.
func (q *queue) reserve() (uint32, *event) {
	slot := q.free - 1
	e := &q.slab[slot]
	q.free = uint32(e.order)
	q.used++
	return slot, e
}

// release frees a slot. It clears the message so that it can be garbage collected.
func (q *queue) release(slot uint32) {
	e := &q.slab[slot]
	e.message = nil
	e.order = uint64(q.free)
	q.free = slot + 1
	q.used--
}

// extend adds a free slot to the slab.
func (q *queue) extend() {
	if len(q.slab) == 1<<slotBits {
		panic("sim: more than 16 million events pending")
	}
	q.slab = append(q.slab, event{})
	if uint64(len(q.slab)) > q.later.slots {
		q.later.grow(q.slab)
	}
	q.free = uint32(len(q.slab))
}

// take removes the next event and returns it along with its slot, which the caller must release. It
// returns a nil event if the queue is empty or the next event is after limit.
func (q *queue) take(limit int64) (slot uint32, e *event) {
	q.refresh()
	var from *ring[uint32]
	if first, ok := q.later.first(); ok {
		slot, e = first, &q.slab[first]
	}
	if !q.lane.empty() {
		if first := *q.lane.front(); e == nil || q.slab[first].before(e) {
			slot = first
			e = &q.slab[first]
			from = &q.lane
		}
	}
	if !q.due.empty() {
		if first := *q.due.front(); e == nil || q.slab[first].at < e.at {
			slot = first
			e = &q.slab[first]
			from = &q.due
		}
	}
	switch {
	case e == nil || e.at > limit:
		return 0, nil
	case from != nil:
		from.pop()
	default:
		q.stale = slot + 1
	}
	return slot, e
}

// nextTime returns the time of the next event, or limit if that is earlier.
func (q *queue) nextTime(limit int64) int64 {
	q.refresh()
	if first, ok := q.later.first(); ok {
		limit = min(limit, q.slab[first].at)
	}
	for _, r := range [...]*ring[uint32]{&q.lane, &q.due} {
		if !r.empty() {
			limit = min(limit, q.slab[*r.front()].at)
		}
	}
	return limit
}

// refresh completes the deferred removal of the last event taken from the tournament tree, unless
// its slot has been reused.
func (q *queue) refresh() {
	if q.stale != 0 {
		q.removeStale()
	}
}

func (q *queue) removeStale() {
	slot := q.stale - 1
	q.stale = 0
	q.later.set(q.slab, slot, q.later.vacancy(slot))
}

// pending returns the number of stored events, including those in inboxes or held on clogged links.
func (q *queue) pending() int { return q.used }
