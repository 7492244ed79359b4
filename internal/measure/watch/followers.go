package watch

import (
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/node"
	"quorumlab/sim"
)

// Followers records follower lag: the number of committed entries that the slowest member has not
// yet applied.
type Followers struct {
	world      *sim.World
	members    []node.ID
	applied    map[node.ID]uint64 // each server's applied index; retained while the server is down
	committed  uint64             // highest commit index that any server has reported
	hasApplied bool               // whether any server has reported a non-zero applied index
	changes    []lagChange

	// Events are observed before they take effect, so the most recently called handler is inspected
	// at the following event.
	called   node.StatusReporter
	calledID node.ID
	calledAt time.Duration
	starts   bool // the server was starting, so its handler did not exist yet
}

type lagChange struct {
	at      time.Duration
	entries uint64
}

// ObserveFollowers starts recording the follower lag in w.
func ObserveFollowers(w *sim.World, servers int) *Followers {
	f := &Followers{world: w, applied: make(map[node.ID]uint64)}
	for i := range servers {
		f.members = append(f.members, node.ID(i+1))
	}
	w.Observe(f, sim.Delivered, sim.Expired, sim.Synced, sim.Started, sim.Crashed)
	return f
}

// Observe implements sim.Observer.
func (f *Followers) Observe(e *sim.Event) {
	if f.starts {
		f.called, _ = f.world.Handler(f.calledID).(node.StatusReporter)
		f.starts = false
	}
	if f.called != nil {
		f.examine(f.called.Status())
		f.called = nil
	}
	if isServer(e.Machine) && e.Kind != sim.Crashed {
		f.called, _ = f.world.Handler(e.Machine).(node.StatusReporter)
		f.calledID = e.Machine
		f.calledAt = e.At
		f.starts = e.Kind == sim.Started
	}
}

func (f *Followers) examine(status node.Status) {
	f.applied[f.calledID] = status.Applied
	f.hasApplied = f.hasApplied || status.Applied > 0
	if status.Committed > f.committed && len(status.Members) > 0 {
		f.members = append(f.members[:0], status.Members...)
	}
	f.committed = max(f.committed, status.Committed, status.Applied)
	slowest := f.committed
	for _, id := range f.members {
		slowest = min(slowest, f.applied[id])
	}
	if lag := f.committed - slowest; len(f.changes) == 0 || f.changes[len(f.changes)-1].entries != lag {
		f.changes = append(f.changes, lagChange{f.calledAt, lag})
	}
}

// HasApplied reports whether any server has reported applying an entry.
func (f *Followers) HasApplied() bool { return f.hasApplied }

// MeanLag returns the time-averaged follower lag during the window, in entries. It returns false if
// no server reports its status.
func (f *Followers) MeanLag(window served.Span) (entries float64, known bool) {
	sum := 0.0
	for i, change := range f.changes {
		lasts := served.Span{Start: change.at, End: served.Forever}
		if i+1 < len(f.changes) {
			lasts.End = f.changes[i+1].at
		}
		sum += float64(change.entries) * lasts.Within(window).Seconds()
	}
	return sum / window.Length().Seconds(), len(f.applied) > 0
}
