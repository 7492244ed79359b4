package study

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// leadership records when no leader is connected to a quorum that can commit.
//
// The simulator publishes an event before it has its effect. So the cluster is examined when time moves
// on, and what is found there has been so since the previous event.
type leadership struct {
	world   *sim.World
	servers []node.ID // that have ever started
	members []node.ID
	quorum  int // zero is a majority of the members
	cut     map[[2]node.ID]bool
	canLead bool // the servers say whether they lead
	// linksChanged is called too, because a world has only one watcher of its links. It may be nil.
	linksChanged func(connected func(from, to node.ID) bool)

	lastEvent  time.Duration
	hasLeader  bool
	leaderless []served.Span // the last one has no end while no server leads
	hasQuorum  bool
	noQuorum   []served.Span // likewise, while no server could
}

// observeLeadership begins to watch the cluster of a drawn scenario.
func observeLeadership(w *sim.World, s lab.Scenario) *leadership {
	l := &leadership{world: w, cut: make(map[[2]node.ID]bool), leaderless: []served.Span{{End: served.Forever}}, hasQuorum: true}
	l.quorum = s.Settings.WriteQuorum
	for i := range s.Servers {
		l.members = append(l.members, node.ID(i+1))
	}
	l.servers = slices.Clone(l.members)
	w.Observe(l)
	w.WatchLinks(l.noteLinks)
	return l
}

// Observe implements sim.Observer.
func (l *leadership) Observe(e *sim.Event) {
	l.advance(e.At)
	if e.Kind == sim.Started && isServer(e.Machine) && !slices.Contains(l.servers, e.Machine) {
		l.servers = append(l.servers, e.Machine)
	}
	if !l.canLead && isServer(e.Machine) {
		_, l.canLead = l.world.Handler(e.Machine).(node.Leader)
	}
}

func (l *leadership) noteLinks(connected func(from, to node.ID) bool) {
	l.advance(l.world.Now())
	if l.linksChanged != nil {
		l.linksChanged(connected)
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

// advance records what the events before a moment have done.
func (l *leadership) advance(now time.Duration) {
	if now == l.lastEvent {
		return
	}
	hasLeader := l.leaderWorks()
	hasQuorum := hasLeader || slices.ContainsFunc(l.members, l.couldLead)
	l.leaderless = withChange(l.leaderless, l.hasLeader, hasLeader, l.lastEvent)
	l.noQuorum = withChange(l.noQuorum, l.hasQuorum, hasQuorum, l.lastEvent)
	l.hasLeader = hasLeader
	l.hasQuorum = hasQuorum
	l.lastEvent = now
}

// withChange ends or begins a period in which the cluster lacks something, if that has changed.
func withChange(lacking []served.Span, had, has bool, at time.Duration) []served.Span {
	switch {
	case has && !had:
		lacking[len(lacking)-1].End = at
	case had && !has:
		lacking = append(lacking, served.Span{Start: at, End: served.Forever})
	}
	return lacking
}

// couldLead reports whether a server reaches enough others to be elected, and then to commit.
func (l *leadership) couldLead(id node.ID) bool {
	needed := len(l.members)/2 + 1
	if l.quorum > 0 {
		needed = max(l.quorum, len(l.members)+1-l.quorum)
	}
	return l.isRunning(id) && l.reached(id, l.members) >= needed
}

// leaderWorks reports whether a server leads and is connected to a quorum. A leader that is cut off
// or paused may still believe that it leads, but can't commit anything.
func (l *leadership) leaderWorks() bool {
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
func (l *leadership) reached(leader node.ID, servers []node.ID) (n int) {
	for _, id := range servers {
		if l.isRunning(id) && !l.cut[[2]node.ID{leader, id}] {
			n++
		}
	}
	return n
}

func (l *leadership) isRunning(id node.ID) bool {
	return l.world.Handler(id) != nil && !l.world.Paused(id)
}
