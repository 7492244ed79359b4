package starvation

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// A change of members must complete within this many rounds and retries, once the servers that it
// needs keep up with the leader.
const changeRounds, changeRetries = 100, 5

// changeAttempt is a change of members that the leader has not answered yet.
type changeAttempt struct {
	stall
	request   rsm.ChangeMembership
	before    []node.ID
	committed uint64        // by the leader, one retry before
	check     time.Duration // this time, at which the servers must have applied as much

	members []node.ID // as the leader reported them at the last check; they differ after each step
	backlog uint64    // the end of the leader's log when this step began
}

// changeAsked is called before the leader handles a request.
func (s *Checker) changeAsked(m rsm.ChangeMembership) {
	leader := s.status(s.leader)
	before := leader.Members
	unknown := func(id node.ID) bool { return !s.isServer(id) }
	if s.change != nil || len(before) == 0 || schedules.Differences(before, m.Servers) == 0 || slices.ContainsFunc(m.Servers, unknown) {
		return
	}
	rounds := s.world.Rounds(slices.Concat(before, m.Servers, []node.ID{s.leader})...)
	s.change = &changeAttempt{
		stall:   stall{from: s.world.Now(), rounds: rounds},
		request: m, before: before, members: before, backlog: leader.Last,
	}
}

// lookAtChange requires that a change completes once the servers keep up with the leader.
func (s *Checker) lookAtChange(now time.Duration, leader node.Status) {
	c := s.change
	if len(leader.Members) > 0 && schedules.Differences(leader.Members, c.before) > 0 && schedules.Differences(leader.Members, c.request.Servers) > 0 {
		s.change = nil // another change was made
		return
	}
	if now >= c.check {
		if !slices.Equal(leader.Members, c.members) {
			c.members = leader.Members
			c.backlog = leader.Last
		}
		if c.waitsForBacklog(leader) || s.changeWaitsForFollowers(leader) {
			c.restart(now + s.pace.Retry)
		}
		c.committed = leader.Committed
		c.check = now + s.pace.Retry
	}
	length, rounds := c.measure(now, s.pace.Retry)
	if length >= changeRetries*s.pace.Retry && rounds >= changeRounds {
		s.violate(changeStarves, c.from, "%s was asked to make %s the members, and they keep up with it; it has not completed the change",
			sim.Name(s.leader), sim.Machines(c.request.Servers...))
	}
}

// waitsForBacklog reports whether the leader is still committing the entries that come before this
// step of the change. An overloaded leader has any number of them.
func (c *changeAttempt) waitsForBacklog(leader node.Status) bool {
	return c.committed < leader.Committed && leader.Committed < c.backlog
}

// changeWaitsForFollowers reports whether a new member is still catching up, or so many old members
// that the others are no majority.
func (s *Checker) changeWaitsForFollowers(leader node.Status) bool {
	c := s.change
	behind := func(id node.ID) bool { return s.status(id).Applied < c.committed }
	for _, id := range c.request.Servers {
		if behind(id) && s.isFollower(id, leader) {
			return true
		}
	}
	keepUp := slices.DeleteFunc(slices.Clone(c.before), behind)
	return len(keepUp) <= len(c.before)/2
}

// Change returns the change that the checker waits for, or nil.
func (s *Checker) Change() *rsm.ChangeMembership {
	if s.change == nil {
		return nil
	}
	return &s.change.request
}
