package sim

import (
	"math"
	"time"

	"quorumlab/node"
)

// timer is the state of one of a machine's timers. Protocols reset their timers on almost every
// message, so postponing a timer must not touch the event queue. Each timer therefore has a
// deadline and at most one valid pending event. If the event fires before the deadline, it is
// rescheduled. If the deadline moves to before the event, a new event with a higher generation
// supersedes the old one.
type timer struct {
	armed      bool
	pending    bool  // a valid expiry event is in the event queue or the machine's inbox
	waiting    bool  // the event is in the inbox
	deadline   int64 // measured on the machine's local clock
	eventAt    int64 // virtual time of the pending event
	generation uint32
}

// cancel stops the timer and invalidates its pending event.
func (t *timer) cancel() {
	t.armed = false
	t.pending = false
	t.waiting = false
	t.generation++
}

func (m *machine) SetTimer(name node.Timer, after time.Duration) {
	if !m.up {
		return
	}
	for int(name) >= len(m.timers) {
		m.timers = append(m.timers, timer{})
	}
	t := &m.timers[name]
	t.armed = true
	if c := m.world.causes; c != nil {
		c.TimerSet(m.id, name, after)
	}
	now := m.clockNow()
	// Avoid overflow, because callers may pass a huge delay to mean "never".
	t.deadline = now + min(int64(max(after, 0)), math.MaxInt64-max(now, 0))
	at := m.when(t.deadline)
	if t.pending && t.eventAt <= at && !t.waiting {
		return
	}
	m.scheduleExpiry(name, at)
}

func (m *machine) StopTimer(name node.Timer) {
	if int(name) < len(m.timers) {
		m.timers[name].armed = false
	}
}

// scheduleExpiry schedules a new pending event for a timer, superseding any existing one.
func (m *machine) scheduleExpiry(name node.Timer, at int64) {
	t := &m.timers[name]
	t.generation++
	t.pending, t.waiting = at != never, false
	t.eventAt = at
	if !t.pending {
		return // the clock never reaches the deadline at its current rate, but a later clock change may reschedule the timer
	}
	e := m.schedule(at, expiry)
	e.timer, e.incarnation = name, t.generation
}

// expire handles a timer event that is due.
func (w *World) expire(slot uint32) {
	e := &w.queue.slab[slot]
	m := e.machine
	t := &m.timers[e.timer]
	if t.generation == e.incarnation && t.armed && t.deadline <= m.clockNow() {
		t.waiting = true
		w.offer(m, slot)
		return
	}
	name, current := e.timer, t.generation == e.incarnation
	w.queue.release(slot)
	if current {
		m.reschedule(name)
	}
}

// reschedule handles a timer event that fired after the timer was stopped or postponed. It
// schedules a new event if the timer is still armed.
func (m *machine) reschedule(name node.Timer) {
	t := &m.timers[name]
	t.pending, t.waiting = false, false
	if t.armed {
		m.scheduleExpiry(name, m.when(t.deadline))
	}
}

// timeout calls the handler for an expired timer. It returns false, without calling the handler, if
// the timer was stopped or reset while its event was waiting in the inbox.
func (w *World) timeout(m *machine, name node.Timer, generation uint32) bool {
	t := &m.timers[name]
	if t.generation != generation {
		return false
	}
	if !t.armed || t.deadline > m.clockNow() {
		m.reschedule(name)
		return false
	}
	t.armed = false
	t.pending = false
	t.waiting = false
	w.stats.TimersExpired++
	if w.record(Expired, m.id, 0, uint64(name)) {
		expired := Event{Kind: Expired, Machine: m.id, Timer: name}
		if namer, ok := m.handler.(node.TimerNamer); ok {
			expired.TimerName = namer.TimerName(name)
		}
		w.publish(expired)
	}
	w.calling = m
	m.handler.Timeout(name)
	return true
}

// Deadline returns the virtual time at which a machine's timer will fire, or zero if the timer is
// not set.
func (w *World) Deadline(id node.ID, name node.Timer) time.Duration {
	m := w.machine(id)
	if m == nil || !m.up || int(name) >= len(m.timers) || !m.timers[name].armed {
		return 0
	}
	return time.Duration(m.when(m.timers[name].deadline))
}
