package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Rounds measures progress among a set of machines in asynchronous rounds. A round ends when the
// machines have handled all syncs, and all messages between them, that were in flight when the
// round began. A protocol needs the same number of rounds for a task, however slow or busy the
// machines and links are.
type Rounds struct {
	world    *World
	machines []*machine
	count    int
	due      int64 // time by which everything that was in flight at the start of this round will have arrived
}

// Rounds returns a round counter for the given machines, starting at the current time.
func (w *World) Rounds(ids ...node.ID) *Rounds {
	r := &Rounds{world: w, machines: make([]*machine, 0, len(ids))}
	for _, id := range ids {
		r.machines = append(r.machines, w.known(id))
	}
	r.Reset()
	return r
}

// Reset sets the count to zero and starts a new round.
func (r *Rounds) Reset() { r.count, r.due = 0, max(r.lastDue(), r.world.now) }

// Count returns the number of completed rounds. A round can end only during a call to Count, and
// only if all machines are idle. Calling Count infrequently therefore undercounts, and overloaded
// machines never complete a round.
func (r *Rounds) Count() int {
	if r.world.now > r.due && !r.working() {
		r.count, r.due = r.count+1, max(r.lastDue(), r.world.now)
	}
	return r.count
}

// Idle reports whether the machines are idle and no messages or syncs are in flight, in which case
// more rounds would change nothing.
func (r *Rounds) Idle() bool { return r.world.now > r.lastDue() && !r.working() }

// lastDue returns the time by which all messages sent so far will have arrived and all syncs will
// have completed.
func (r *Rounds) lastDue() (due int64) {
	for _, m := range r.machines {
		due = max(due, m.disk.idleAt)
		for _, peer := range r.machines {
			due = max(due, m.linkTo(peer).due)
		}
	}
	return due
}

func (r *Rounds) working() bool {
	return slices.ContainsFunc(r.machines, func(m *machine) bool {
		return m.busy || m.cost > 0 || m.condition.paused || !m.inbox.empty()
	})
}

// Disturbed returns the last time at which a message between the machines was lost or held back, or
// one of the machines was down or had unreliable timers. Before that time, the number of message
// rounds does not measure a protocol's progress. The result is in the future if a clock was set
// back and has not caught up yet.
func (r *Rounds) Disturbed() time.Duration {
	w, last := r.world, int64(0)
	for _, m := range r.machines {
		if last = max(last, m.disturbed); !m.up || m.clock.rate.drift != 0 {
			last = max(last, w.now)
		}
		for _, peer := range r.machines {
			l := m.linkTo(peer)
			w.update(l)
			if l.cut || l.clogged {
				last = max(last, w.now)
			}
			last = max(last, l.disturbed)
		}
	}
	return time.Duration(last)
}

// arrivesAt records that a message will arrive on the link at the given time, and returns that
// time.
func (l *link) arrivesAt(at int64) int64 {
	l.due = max(l.due, at)
	return at
}
