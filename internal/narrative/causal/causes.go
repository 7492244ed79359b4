package causal

import (
	"slices"
	"time"

	"quorumlab/node"
)

// These methods implement an optional observer interface that the simulator detects. See
// causeObserver in sim/trace.go.

// TimerSet records which call set a timer.
func (r *Record) TimerSet(id node.ID, timer node.Timer, after time.Duration) {
	m := r.Machine(id)
	for int(timer) >= len(m.timers) {
		m.timers = append(m.timers, setTimer{By: None})
	}
	m.timers[timer] = setTimer{m.LastCall(), after > 0}
}

// SyncBegun records which call started a disk sync.
func (r *Record) SyncBegun(id node.ID, sync node.Sync) {
	m := r.Machine(id)
	m.Syncs = append(m.Syncs, begunSync{m.LastCall(), sync})
}

// SyncEnded records the call that started the completed sync as the cause of the machine's next
// call. Syncs complete in the order in which they were started.
func (r *Record) SyncEnded(id node.ID, sync node.Sync) {
	r.reportsSyncs = true
	m := r.Machine(id)
	m.syncedBy = None
	for len(m.Syncs) > 0 && m.Syncs[0].number <= sync {
		m.syncedBy = m.Syncs[0].By
		m.Syncs = slices.Delete(m.Syncs, 0, 1)
	}
}

// Dequeued records how long the event for the machine's next call waited in the inbox.
func (r *Record) Dequeued(id node.ID, since time.Duration) {
	r.Machine(id).inInbox = Span{Start: since, End: r.world.Now()}
}

// Transmitted records the interval during which the most recently sent message occupies its link.
func (r *Record) Transmitted(from, until time.Duration) {
	r.Messages[len(r.Messages)-1].OnWire = Span{Start: from, End: until}
}

// Worked records that the machine's current call has used up its CPU time.
func (r *Record) Worked(id node.ID) {
	if last := r.Machine(id).LastCall(); last != None {
		r.Calls[last].Done = r.world.Now()
	}
}

// Resumed records that a paused machine has resumed.
func (r *Record) Resumed(id node.ID) { r.Machine(id).Resumed = r.world.Now() }
