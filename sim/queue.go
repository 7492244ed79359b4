package sim

// queue holds the scheduled events, ordered by time. Events at the same instant are in
// the order in which they were scheduled.
//
// Four things make it fast:
//
//   - The events stay in place in a slab, and a tournament finds the first one.
//   - The slot of the last event is used again for the next one, because handling an
//     event nearly always causes another. So both together change the tournament once.
//   - Events that are due now have their own first-in-first-out queue.
//   - So do messages if all take equally long.
type queue struct {
	later tournament
	stale uint32       // the slot plus one of an event that was taken but is still in later, or zero
	lane  ring[uint32] // slots of events in the order of their times, see enqueueInOrder
	due   ring[uint32] // slots of events that are due now; all were scheduled after every event of this instant in later and lane
	next  uint64       // order of the next event

	slab []event
	free uint32 // the first unused slot plus one, or zero; its order is the next one, and so on
	used int    // number of slots in use

	shuffle bool // choose the order within an instant at random
	ties    stream
}

const slotBits = 24 // up to 16 million pending events

// orderState are places in the order of simultaneous events.
type orderState struct {
	next uint64
	ties stream
}

// reservedPositions is how many are kept. Sequence numbers are enough for doing so 2^28 times.
const reservedPositions = 1 << 12

// reserveOrder returns the places behind the events that have been scheduled so far.
func (q *queue) reserveOrder() orderState {
	kept := orderState{q.next, q.ties}
	q.next += reservedPositions
	return kept
}

// exchange swaps the places that the queue uses next with others.
func (q *queue) exchange(p *orderState) {
	q.next, p.next = p.next, q.next
	q.ties, p.ties = p.ties, q.ties
}

// schedule adds an event. It must not be in the past.
func (q *queue) schedule(now, at int64, e event) { q.enqueue(now, at, q.store(e)) }

// enqueue adds the event in a slot. It must not be in the past.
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

// enqueueInOrder is a faster enqueue for events whose times rarely decrease from one call
// to the next, such as messages that all take equally long.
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

// ensureFreeSlot makes sure that a slot is free. It is not part of reserve, so that the compiler inlines both.
func (q *queue) ensureFreeSlot() {
	if q.free == 0 {
		q.extend()
	}
}

// reserve returns a free slot for an event, and its place in the slab. It may still contain an old
// event.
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

// take removes the next event and returns it with its slot, unless it is after limit. The
// caller must release the slot.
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

// refresh removes the event that was taken last from later, unless another one has replaced it.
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

// pending returns the number of scheduled events.
func (q *queue) pending() int { return q.used }
