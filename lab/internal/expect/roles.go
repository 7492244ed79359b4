package expect

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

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
		meant, isName := part.Machines()
		if !isName {
			meant = r.resolveRole(part, start, end)
		}
		if len(meant) == 0 {
			return nil, fmt.Sprintf("No fault has chosen servers for the role %q by then. %s", part, r.adviceOnRoles(end))
		}
		servers = append(servers, meant...)
	}
	slices.Sort(servers)
	return slices.Compact(servers), ""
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
