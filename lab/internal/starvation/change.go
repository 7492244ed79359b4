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

// changeRequested is called before the leader handles a request.
func (c *Checker) changeRequested(m rsm.ChangeMembership) {
	leader := c.status(c.leader)
	before := leader.Members
	unknown := func(id node.ID) bool { return !c.isServer(id) }
	if c.change != nil || len(before) == 0 || schedules.Differences(before, m.Servers) == 0 || slices.ContainsFunc(m.Servers, unknown) {
		return
	}
	rounds := c.world.Rounds(slices.Concat(before, m.Servers, []node.ID{c.leader})...)
	c.change = &changeAttempt{
		stall:   stall{from: c.world.Now(), rounds: rounds},
		request: m, before: before, members: before, backlog: leader.Last,
	}
}

// checkChange requires that a change completes once the servers keep up with the leader.
func (c *Checker) checkChange(now time.Duration, leader node.Status) {
	change := c.change
	if len(leader.Members) > 0 && schedules.Differences(leader.Members, change.before) > 0 && schedules.Differences(leader.Members, change.request.Servers) > 0 {
		c.change = nil // another change was made
		return
	}
	if now >= change.check {
		if !slices.Equal(leader.Members, change.members) {
			change.members = leader.Members
			change.backlog = leader.Last
		}
		if change.waitsForBacklog(leader) || c.changeWaitsForFollowers(leader) {
			change.restart(now + c.pace.Retry)
		}
		change.committed = leader.Committed
		change.check = now + c.pace.Retry
	}
	length, rounds := change.measure(now, c.pace.Retry)
	if length >= changeRetries*c.pace.Retry && rounds >= changeRounds {
		c.violate(changeStarves, change.from, "%s was asked to make %s the members, and they keep up with it; it has not completed the change",
			sim.Name(c.leader), sim.Machines(change.request.Servers...))
	}
}

// waitsForBacklog reports whether the leader is still committing the entries that come before this
// step of the change. An overloaded leader has any number of them.
func (c *changeAttempt) waitsForBacklog(leader node.Status) bool {
	return c.committed < leader.Committed && leader.Committed < c.backlog
}

// changeWaitsForFollowers reports whether a new member is still catching up, or so many old members
// that the others are no majority.
func (c *Checker) changeWaitsForFollowers(leader node.Status) bool {
	change := c.change
	behind := func(id node.ID) bool { return c.status(id).Applied < change.committed }
	for _, id := range change.request.Servers {
		if behind(id) && c.isFollower(id, leader) {
			return true
		}
	}
	keepUp := slices.DeleteFunc(slices.Clone(change.before), behind)
	return len(keepUp) <= len(change.before)/2
}

// Change returns the change that the checker waits for, or nil.
func (c *Checker) Change() *rsm.ChangeMembership {
	if c.change == nil {
		return nil
	}
	return &c.change.request
}
