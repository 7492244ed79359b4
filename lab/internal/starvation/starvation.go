// Package starvation finds work that never completes while clients keep the cluster busy, or that is given up
// without a reason. It goes away when the clients stop, so the checks at the end of a run miss it.
// These checks run all the time, also between faults, for servers that implement node.PaceReporter.
//
// A cluster that is only slow or overloaded must pass. So the limits are in rounds (sim.Rounds) as well
// as in time, and they count only while the leader stays and nothing disturbs the servers concerned.
package starvation

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The invariants.
const (
	followerStarves = "Follower Starves"
	transferStarves = "Transfer Starves"
	changeStarves   = "Change Starves"
)

const (
	// starvationInterval is the time between two looks at the followers.
	starvationInterval = 20 * time.Millisecond
	// A follower that is behind must make progress within this many rounds and retries.
	followerRounds, followerRetries = 20, 10
	// snapshotRestarts is how often a follower may begin to receive a snapshot again, and still be
	// said to make progress.
	snapshotRestarts = 2
)

// Checker watches a run.
type Checker struct {
	world   *sim.World
	servers int
	next    time.Duration // of the next look
	leader  node.ID       // zero if there is none, or it promises nothing
	term    uint64
	pace    node.Pace // of the leader

	paced        bool // a server has promised a pace
	administered bool // a client may ask for a transfer or a change of members

	addressed []time.Duration  // by server: when a leader last sent it a message
	lags      map[node.ID]*lag // of the followers that are behind
	change    *changeAttempt   // or nil
	transfers transfers
	Broken    *node.Violation
	At        time.Duration // when it broke
}

// New returns a checker for the servers of a world.
func New(w *sim.World, servers int) *Checker { return &Checker{world: w, servers: servers} }

// stall is a time without progress in which nothing has disturbed some servers.
type stall struct {
	from   time.Duration
	rounds *sim.Rounds
	idle   bool // at some moment, nothing was under way
}

// measure returns the length of the stall. After a disturbance, it begins again when the servers have
// had the time to repeat what was lost.
func (s *stall) measure(now, retry time.Duration) (length time.Duration, rounds int) {
	if from := max(s.from, s.rounds.Disturbed()+retry); from > s.from || from >= now {
		s.restart(from)
		return 0, 0
	}
	s.idle = s.idle || s.rounds.Idle()
	return now - s.from, s.rounds.Count()
}

// restart ends the stall. The next one begins at the given time at the earliest.
func (s *stall) restart(from time.Duration) {
	s.from, s.idle = max(s.from, from), false
	s.rounds.Reset()
}

// lag is a follower that lacks entries which the leader has committed.
type lag struct {
	stall
	applied  uint64
	received int // the most that it had of a snapshot
	restarts int // of snapshots
}

// AfterCall is called after each call of a server's handler.
func (c *Checker) AfterCall() {
	now := c.world.Now()
	if c.Broken != nil {
		return
	}
	if c.transfers.attempt != nil {
		c.checkTransfer(now)
	}
	if now < c.next {
		return
	}
	c.next = now + starvationInterval
	c.findPace()
	c.followLeader()
	if c.leader == 0 {
		return
	}
	leader := c.status(c.leader)
	if c.change != nil {
		c.checkChange(now, leader)
	}
	for id := node.ID(1); int(id) <= c.servers; id++ {
		if !c.isFollower(id, leader) {
			delete(c.lags, id)
			continue
		}
		if applied := c.status(id).Applied; applied < leader.Committed {
			c.checkFollower(now, id, applied, leader.Committed)
		} else {
			delete(c.lags, id)
		}
	}
}

// findPace notes whether a server promises a pace.
func (c *Checker) findPace() {
	for id := node.ID(1); int(id) <= c.servers && !c.paced; id++ {
		if c.paceOf(id).Retry > 0 {
			c.paced = true
			c.beginObserving()
		}
	}
}

// ExpectRequests is called after each call of a client that may be an administrator.
func (c *Checker) ExpectRequests() {
	if !c.administered {
		c.administered = true
		c.beginObserving()
	}
}

// beginObserving observes events if transfers and changes have to be checked. Other runs don't pay for it.
func (c *Checker) beginObserving() {
	if c.paced && c.administered {
		c.addressed = make([]time.Duration, c.servers+1)
		c.transfers.requests = make([]transferRequests, c.servers+1)
		c.world.Observe(c, sim.Delivered, sim.Expired, sim.Synced, sim.Sent)
	}
}

// isFollower reports whether the leader has to keep a server up to date. That is so for a member. A
// server that is to become one counts only while the leader sends it messages: Paxos turns to it once
// the old members have chosen the change. If a leader never does, the change starves.
func (c *Checker) isFollower(id node.ID, leader node.Status) bool {
	switch {
	case id == c.leader:
		return false
	case slices.Contains(leader.Members, id):
		return true
	}
	return c.change != nil && slices.Contains(c.change.request.Servers, id) && c.world.Now() <= c.addressed[id]+c.pace.Retry
}

// followLeader forgets what was expected of an earlier leader.
func (c *Checker) followLeader() {
	id, term := c.world.Leader(), uint64(0)
	c.pace = c.paceOf(id)
	if c.pace.Retry == 0 {
		id = 0
	} else {
		term, _ = c.world.Handler(id).(node.Leader).Leads()
	}
	if id == c.leader && term == c.term {
		return
	}
	c.leader = id
	c.term = term
	c.change = nil
	c.lags = make(map[node.ID]*lag)
}

func (c *Checker) status(id node.ID) node.Status {
	if reporter, ok := c.world.Handler(id).(node.StatusReporter); ok {
		return reporter.Status()
	}
	return node.Status{}
}

func (c *Checker) paceOf(id node.ID) node.Pace {
	if p, ok := c.world.Handler(id).(node.PaceReporter); ok {
		return p.Pace()
	}
	return node.Pace{}
}

// checkFollower requires that a follower which is behind applies entries or receives more of a
// snapshot.
func (c *Checker) checkFollower(now time.Duration, id node.ID, applied, committed uint64) {
	l, received := c.lags[id], c.paceOf(id).Received
	switch {
	case l == nil:
		c.lags[id] = &lag{stall: stall{from: now, rounds: c.world.Rounds(c.leader, id)}, applied: applied, received: received}
		return
	case applied != l.applied:
		l.applied = applied
		l.received = received
		l.restarts = 0
		l.restart(now)
	case received > l.received:
		l.received = received
		l.restart(now)
	case received < l.received && (l.restarts < snapshotRestarts || l.from >= now):
		l.received = received
		l.restarts++
	}
	if length, rounds := l.measure(now, c.pace.Retry); length >= followerRetries*c.pace.Retry && rounds >= followerRounds {
		c.violate(followerStarves, l.from, "%s has applied the log up to entry %d, and the leader %s has committed entry %d; %[1]s has made no progress",
			sim.Name(id), applied, sim.Name(c.leader), committed)
	}
}

// Observe follows the requests of administrators, their answers, and where the leader sends messages.
func (c *Checker) Observe(e *sim.Event) {
	if !c.isServer(e.Machine) {
		return
	}
	if e.Kind != sim.Sent {
		c.transfers.requests[e.Machine].nextCall()
	} else if e.Machine == c.leader && c.isServer(e.Peer) {
		c.addressed[e.Peer] = e.At
	}
	switch m := e.Message.(type) {
	case rsm.TransferLeadership:
		if e.Kind == sim.Delivered {
			c.transferRequested(e.Machine, m.To)
		}
	case rsm.ChangeMembership:
		if e.Kind == sim.Delivered && e.Machine == c.leader {
			c.changeRequested(m)
		}
	case rsm.AdminReply:
		if m.ID == 0 {
			c.transfers.requests[e.Machine].responded()
		}
		if c.change != nil && e.Machine == c.leader && m.ID == c.change.request.ID {
			c.change = nil
		}
	}
}

func (c *Checker) isServer(id node.ID) bool { return id >= 1 && int(id) <= c.servers }

// violate records the first violation. The run goes on, because a wrong answer to a client would be
// better evidence.
func (c *Checker) violate(invariant string, from time.Duration, format string, details ...any) {
	if c.Broken == nil {
		c.At = c.world.Now()
		c.Broken = &node.Violation{Invariant: invariant, Detail: fmt.Sprintf(format, details...) + fmt.Sprintf(
			" from %v to %v, although no message between them was lost", from.Round(time.Millisecond), c.world.Now().Round(time.Millisecond))}
	}
}

// Leader returns the leader at the last look, or zero.
func (c *Checker) Leader() node.ID { return c.leader }
