package admin

import (
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// Completions finds the scheduled membership changes that complete without a response. The
// administrator retries for only RequestTime, but a leader may finish the change after a longer outage.
type Completions struct {
	Cluster Cluster
	Initial []node.ID // the members at the start of the run

	committed uint64 // the highest commit index of any leader
	// A Raft leader reports a configuration before it is committed, so we note the end of its log.
	term, last uint64
	members    []node.ID
}

// AfterCall grants a change once a leader has committed its membership, and a majority of the new
// members report it. It must be called after every call to a server's handler.
func (c *Completions) AfterCall(h node.Handler) {
	log := c.Cluster.Log
	if len(log.changes) == 0 {
		return
	}
	status := statusOf(h)
	if status.Role != node.LeaderRole || status.Committed < c.committed {
		return // a deposed leader may report an old membership
	}
	c.committed = status.Committed
	if status.Term != c.term || !slices.Equal(status.Members, c.members) {
		c.term, c.last = status.Term, status.Last
		c.members = slices.Clone(status.Members)
	}
	change := c.awaiting(c.members)
	if change != nil && status.Committed >= c.last && c.majorityReports(c.members) {
		log.grant(change)
	}
}

// awaiting returns the latest change to the given members, or nil if that change is already granted
// or would change nothing.
func (c *Completions) awaiting(members []node.ID) sim.Fault {
	log, current := c.Cluster.Log, c.Initial
	if log.lastChange != nil {
		current = log.MembersOf(log.lastChange)
	}
	if schedules.Differences(members, current) == 0 {
		return nil
	}
	for _, change := range slices.Backward(log.changes) {
		if schedules.Differences(members, log.MembersOf(change)) > 0 {
			continue
		}
		if log.IsGranted(change) {
			break
		}
		return change
	}
	return nil
}

func (c *Completions) majorityReports(members []node.ID) bool {
	agreeing := 0
	for _, id := range members {
		if schedules.Differences(statusOf(c.Cluster.World.Handler(id)).Members, members) == 0 {
			agreeing++
		}
	}
	return 2*agreeing > len(members)
}

// statusOf returns the zero status if the server is down or does not report a status.
func statusOf(h node.Handler) node.Status {
	if server, reports := h.(node.StatusReporter); reports {
		return server.Status()
	}
	return node.Status{}
}
