package starvation

import (
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// These limits determine when a membership change is reported as stuck. After the servers involved
// have caught up with the leader, the change may take changeRounds rounds of message exchange or
// changeRetries retransmission intervals, whichever is longer.
const changeRounds, changeRetries = 100, 5

// changeAttempt tracks a membership change request to which the leader has not yet responded.
type changeAttempt struct {
	stall
	request   rsm.ChangeMembership
	before    []node.ID
	committed uint64        // the leader's commit index, sampled one retransmission interval before the next check
	check     time.Duration // time of the next check, by which servers should have applied the sampled commit index

	members []node.ID // membership at the last check; changes with each step of the reconfiguration
	backlog uint64    // leader's last log index when the current step began
}

// changeRequested starts tracking a membership change. It is called just before the leader handles
// the request.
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

// checkChange reports a violation if a membership change makes no progress even though the servers
// have caught up with the leader.
func (c *Checker) checkChange(now time.Duration, leader node.Status) {
	change := c.change
	if len(leader.Members) > 0 && schedules.Differences(leader.Members, change.before) > 0 && schedules.Differences(leader.Members, change.request.Servers) > 0 {
		c.change = nil // superseded by a different change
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
		c.violate(changeStarves, change.from, "%s was asked to change the membership to %s, and those servers have caught up, but the change did not complete",
			blame.Server(c.leader), sim.Machines(change.request.Servers...))
	}
}

// waitsForBacklog reports whether the leader is still committing entries that precede the current
// step of the change. An overloaded leader can have an arbitrarily long backlog.
func (c *changeAttempt) waitsForBacklog(leader node.Status) bool {
	return c.committed < leader.Committed && leader.Committed < c.backlog
}

// changeWaitsForFollowers reports whether a new member is still catching up, or whether fewer than
// a majority of the old members have caught up.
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

// Change returns the pending membership change that the checker is tracking, or nil.
func (c *Checker) Change() *rsm.ChangeMembership {
	if c.change == nil {
		return nil
	}
	return &c.change.request
}
