package watch

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// CatchUps records how long servers take to catch up after an absence. A server is absent while it
// is down, paused or partitioned from the leader. It has caught up once it has applied every entry
// that was committed when it returned. The entries that commit later are excluded, because a
// follower of a busy leader is always slightly behind.
//
// Like [Leadership], it inspects the cluster whenever time advances, and dates the observed state
// back to the previous event.
type CatchUps struct {
	world     *sim.World
	until     time.Duration
	lastEvent time.Duration
	servers   []*returningServer // every server that has ever started
	members   []node.ID
	cut       map[[2]node.ID]bool

	committed  uint64 // highest commit index that any server has reported
	hasApplied bool
	hasReturn  bool
	longest    time.Duration // among the completed catch-ups
}

// returningServer is the state of one server, as of CatchUps.lastEvent.
type returningServer struct {
	id         node.ID
	hasStarted bool
	hadEvent   bool // whether the server's status may have changed since it was last read
	applied    uint64
	isAbsent   bool

	isCatchingUp bool
	target       uint64        // the commit index at the latest return
	elapsed      time.Duration // excludes any absence that interrupted the catch-up
}

// ObserveCatchUps starts recording the catch-ups in w, up to the given time.
func ObserveCatchUps(w *sim.World, servers int, until time.Duration) *CatchUps {
	c := &CatchUps{world: w, until: until, cut: make(map[[2]node.ID]bool)}
	for i := range servers {
		c.members = append(c.members, node.ID(i+1))
		c.servers = append(c.servers, &returningServer{id: node.ID(i + 1)})
	}
	w.Observe(c)
	w.WatchLinks(c.noteLinks)
	return c
}

// Observe implements sim.Observer.
func (c *CatchUps) Observe(e *sim.Event) {
	c.advance(e.At)
	if !isServer(e.Machine) {
		return
	}
	switch i := slices.IndexFunc(c.servers, func(s *returningServer) bool { return s.id == e.Machine }); {
	case i >= 0:
		c.servers[i].hadEvent = true
	case e.Kind == sim.Started:
		c.servers = append(c.servers, &returningServer{id: e.Machine, hadEvent: true})
	}
}

func (c *CatchUps) noteLinks(connected func(from, to node.ID) bool) {
	c.advance(c.world.Now())
	clear(c.cut)
	for _, a := range c.servers {
		for _, b := range c.servers {
			if a != b && !(connected(a.id, b.id) && connected(b.id, a.id)) {
				c.cut[[2]node.ID{a.id, b.id}] = true
			}
		}
	}
}

// advance records the effects of the events before now.
func (c *CatchUps) advance(now time.Duration) {
	now = min(now, c.until)
	if now == c.lastEvent {
		return
	}
	for _, s := range c.servers {
		c.readStatus(s)
	}
	for _, s := range c.servers {
		c.update(s, now-c.lastEvent)
	}
	c.lastEvent = now
}

func (c *CatchUps) readStatus(s *returningServer) {
	reporter, ok := c.world.Handler(s.id).(node.StatusReporter)
	if !ok || !s.hadEvent {
		return
	}
	status := reporter.Status()
	s.applied, s.hadEvent = status.Applied, false
	c.hasApplied = c.hasApplied || status.Applied > 0
	if status.Committed > c.committed && len(status.Members) > 0 {
		c.members = append(c.members[:0], status.Members...)
	}
	c.committed = max(c.committed, status.Committed, status.Applied)
}

// update starts, continues or completes the catch-up of server s, whose current state lasts for the
// given time.
func (c *CatchUps) update(s *returningServer, lasts time.Duration) {
	isUp := c.world.Handler(s.id) != nil
	wasAbsent := s.isAbsent && s.hasStarted // the first start is not a return
	s.hasStarted = s.hasStarted || isUp
	s.isAbsent = !isUp || c.world.Paused(s.id) || c.isPartitioned(s.id)
	if !slices.Contains(c.members, s.id) { // a removed server may never receive the entries
		s.isCatchingUp, s.elapsed = false, 0
		return
	}
	if wasAbsent && !s.isAbsent {
		c.hasReturn = true
		s.isCatchingUp, s.target = true, c.committed
	}
	switch {
	case !s.isCatchingUp, s.isAbsent:
	case s.applied < s.target:
		s.elapsed += lasts
	default:
		c.longest = max(c.longest, s.elapsed)
		s.isCatchingUp, s.elapsed = false, 0
	}
}

// isPartitioned reports whether a server cannot exchange messages with the leader. If there is no
// leader, or the leader is itself partitioned from a majority, a majority takes its place.
func (c *CatchUps) isPartitioned(id node.ID) bool {
	if len(c.cut) == 0 {
		return false
	}
	if leader := c.world.Leader(); leader != 0 && c.reachesMajority(leader) {
		return c.cut[[2]node.ID{id, leader}]
	}
	return !c.reachesMajority(id)
}

func (c *CatchUps) reachesMajority(id node.ID) bool {
	reached := 0
	for _, member := range c.members {
		if !c.cut[[2]node.ID{id, member}] {
			reached++
		}
	}
	return 2*reached > len(c.members)
}

// HasApplied reports whether any server has reported applying an entry.
func (c *CatchUps) HasApplied() bool { return c.hasApplied }

// HasReturn reports whether any member returned from an absence.
func (c *CatchUps) HasReturn() bool { return c.hasReturn }

// Longest returns the duration of the longest catch-up, which is only a lower bound if a server was
// still catching up when the recording ended.
func (c *CatchUps) Longest() (longest time.Duration, atLeast bool) {
	longest = c.longest
	for _, s := range c.servers {
		longest = max(longest, s.elapsed)
		atLeast = atLeast || s.isCatchingUp
	}
	return longest, atLeast
}
