package watch

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/node"
	"quorumlab/sim"
)

// Leadership records when no leader is connected to a quorum that can commit.
//
// The simulator publishes an event before it has its effect. So the cluster is examined when time moves
// on, and what is found there has been so since the previous event.
type Leadership struct {
	world   *sim.World
	servers []node.ID // that have ever started
	members []node.ID
	quorum  int // zero is a majority of the members
	cut     map[[2]node.ID]bool
	CanLead bool // the servers say whether they lead
	// LinksChanged is called too, because a world has only one watcher of its links. It may be nil.
	LinksChanged func(connected func(from, to node.ID) bool)

	lastEvent  time.Duration
	hasLeader  bool
	Leaderless []served.Span // the last one has no end while no server leads
	hasQuorum  bool
	NoQuorum   []served.Span // likewise, while no server could
}

// ObserveLeadership begins to watch a cluster. A write quorum of zero is a majority.
func ObserveLeadership(w *sim.World, servers, writeQuorum int) *Leadership {
	l := &Leadership{world: w, cut: make(map[[2]node.ID]bool), Leaderless: []served.Span{{End: served.Forever}}, hasQuorum: true}
	l.quorum = writeQuorum
	for i := range servers {
		l.members = append(l.members, node.ID(i+1))
	}
	l.servers = slices.Clone(l.members)
	w.Observe(l)
	w.WatchLinks(l.noteLinks)
	return l
}

// Observe implements sim.Observer.
func (l *Leadership) Observe(e *sim.Event) {
	l.advance(e.At)
	if e.Kind == sim.Started && isServer(e.Machine) && !slices.Contains(l.servers, e.Machine) {
		l.servers = append(l.servers, e.Machine)
	}
	if !l.CanLead && isServer(e.Machine) {
		_, l.CanLead = l.world.Handler(e.Machine).(node.Leader)
	}
}

func (l *Leadership) noteLinks(connected func(from, to node.ID) bool) {
	l.advance(l.world.Now())
	if l.LinksChanged != nil {
		l.LinksChanged(connected)
	}
	clear(l.cut)
	for _, a := range l.servers {
		for _, b := range l.servers {
			if a != b && !(connected(a, b) && connected(b, a)) {
				l.cut[[2]node.ID{a, b}] = true
			}
		}
	}
}

// Finish examines the last event of a run. That is no longer possible if final reads have continued it.
func (l *Leadership) Finish(length time.Duration) {
	if l.world.Now() == length {
		l.advance(served.Forever)
	}
}

// advance records what the events before a moment have done.
func (l *Leadership) advance(now time.Duration) {
	if now == l.lastEvent {
		return
	}
	hasLeader := l.leaderWorks()
	hasQuorum := hasLeader || slices.ContainsFunc(l.members, l.couldLead)
	l.Leaderless = withChange(l.Leaderless, l.hasLeader, hasLeader, l.lastEvent)
	l.NoQuorum = withChange(l.NoQuorum, l.hasQuorum, hasQuorum, l.lastEvent)
	l.hasLeader = hasLeader
	l.hasQuorum = hasQuorum
	l.lastEvent = now
}

// withChange ends or begins a period in which the cluster lacks something, if that has changed.
func withChange(periods []served.Span, had, has bool, at time.Duration) []served.Span {
	switch {
	case has && !had:
		periods[len(periods)-1].End = at
	case had && !has:
		periods = append(periods, served.Span{Start: at, End: served.Forever})
	}
	return periods
}

// couldLead reports whether a server reaches enough others to be elected, and then to commit.
func (l *Leadership) couldLead(id node.ID) bool {
	needed := len(l.members)/2 + 1
	if l.quorum > 0 {
		needed = max(l.quorum, len(l.members)+1-l.quorum)
	}
	return l.isRunning(id) && l.reached(id, l.members) >= needed
}

// leaderWorks reports whether a server leads and is connected to a quorum. A leader that is cut off
// or paused may still believe that it leads, but can't commit anything.
func (l *Leadership) leaderWorks() bool {
	leader := l.world.Leader()
	if leader == 0 || !l.isRunning(leader) {
		return false
	}
	if l.reached(leader, l.servers) == len(l.servers) { // saves asking for the members
		return true
	}
	if reporter, ok := l.world.Handler(leader).(node.StatusReporter); ok {
		if members := reporter.Status().Members; len(members) > 0 {
			l.members = append(l.members[:0], members...)
		}
	}
	return l.reached(leader, l.members) >= cmp.Or(l.quorum, len(l.members)/2+1)
}

// reached returns how many of some servers can answer the leader.
func (l *Leadership) reached(leader node.ID, servers []node.ID) (n int) {
	for _, id := range servers {
		if l.isRunning(id) && !l.cut[[2]node.ID{leader, id}] {
			n++
		}
	}
	return n
}

func (l *Leadership) isRunning(id node.ID) bool {
	return l.world.Handler(id) != nil && !l.world.Paused(id)
}
