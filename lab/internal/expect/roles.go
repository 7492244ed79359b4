package expect

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// roles are the parts of a target whose servers a fault chooses.
var roles = []sim.Target{sim.All, sim.AnyOne, sim.Leader, sim.Followers, sim.Follower, sim.Minority, sim.Majority, sim.LeaderMinority}

// choice is what a role meant when a fault began.
type choice struct {
	at      time.Duration
	role    sim.Target
	servers []node.ID
	implied bool // the fault names another role, which determines this one
}

// AddChoice records a fault's role, and the roles that follow from it.
func (r *Recorder) AddChoice(role sim.Target, servers []node.ID) {
	now := r.world.Now()
	r.choices = append(r.choices, choice{now, role, servers, false})
	imply := func(role sim.Target, servers []node.ID) {
		r.choices = append(r.choices, choice{now, role, servers, true})
	}
	switch role {
	case sim.Leader:
		imply(sim.Followers, r.except(servers))
	case sim.Followers:
		imply(sim.Leader, r.except(servers))
	case sim.Minority:
		imply(sim.Majority, r.except(servers))
	case sim.Majority:
		imply(sim.Minority, r.except(servers))
	case sim.LeaderMinority:
		leader := slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return id != r.world.Leader() })
		if r.world.Leader() == 0 && len(servers) > 0 { // it may just have crashed
			leader = servers[:1]
		}
		imply(sim.Leader, leader)
		imply(sim.Followers, r.except(leader))
		imply(sim.Minority, servers)
		imply(sim.Majority, r.except(servers))
	}
}

func (r *Recorder) except(some []node.ID) []node.ID {
	return slices.DeleteFunc(slices.Clone(r.servers), func(id node.ID) bool { return slices.Contains(some, id) })
}

// resolve returns the servers that a target means in a span. If it means none, it says why.
func (r *Recorder) resolve(target sim.Target, start, end time.Duration) (servers []node.ID, whyNone string) {
	for part := range target.Parts() {
		var meant []node.ID
		if slices.Contains(roles, part) {
			meant = r.resolveRole(part, start, end)
		} else { // a name, a region, or the servers of a fault
			meant = r.world.Targets(sim.Crash{Target: part}, part)
		}
		if len(meant) == 0 {
			return nil, r.whyNone(part, end)
		}
		servers = append(servers, meant...)
	}
	slices.Sort(servers)
	return slices.Compact(servers), ""
}

// whyNone explains why a part of a target means no server before a time.
func (r *Recorder) whyNone(part sim.Target, end time.Duration) string {
	switch {
	case slices.Contains(roles, part):
		return fmt.Sprintf("No fault has chosen servers for the role %q by then. %s", part, r.adviceOnRoles(end))
	case schedules.HasReference(part):
		return fmt.Sprintf("No fault %s has hit a server. Name a fault of the Schedule in sim.HitBy.", part)
	}
	return fmt.Sprintf("No server is in the region %q. Name one that the setting regions has.", part)
}

// adviceOnRoles says what to use instead of a role that no fault has chosen before a time.
func (r *Recorder) adviceOnRoles(end time.Duration) string {
	hitsLeader := func(c choice) bool { return c.role == sim.Leader && !c.implied && c.at < end }
	if slices.ContainsFunc(r.choices, hitsLeader) {
		return "A fault has chosen the leader. Use sim.Leader for that server, and sim.Followers for all others."
	}
	return "Use the target of a fault, or names such as S1+S2."
}

// resolveRole returns what a role meant for the last fault before a span, or else for the first one in it. Without
// such a fault, the leader is the one at the start.
func (r *Recorder) resolveRole(role sim.Target, start, end time.Duration) []node.ID {
	if role == sim.All {
		return r.servers
	}
	var chosen *choice
	for _, c := range r.choices {
		switch {
		case c.role != role || c.at > start && c.at >= end:
		case chosen == nil, c.at > chosen.at && c.at <= start:
			chosen = &c
		case c.at > chosen.at || c.implied:
		case chosen.implied:
			chosen = &c
		default: // two faults begin together
			chosen.servers = slices.Concat(chosen.servers, c.servers)
		}
	}
	if chosen != nil {
		return chosen.servers
	}
	switch newest := r.leaders.between(start, start)[0].newest(); {
	case newest.id != 0 && role == sim.Leader:
		return []node.ID{newest.id}
	case newest.id != 0 && role == sim.Followers:
		return r.except([]node.ID{newest.id})
	}
	return nil
}
