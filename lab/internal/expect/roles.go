package expect

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// roles lists the targets that are resolved to specific servers when a fault begins.
var roles = []sim.Target{sim.All, sim.AnyOne, sim.Leader, sim.Followers, sim.Follower, sim.Minority, sim.Majority, sim.LeaderMinority}

// choice records the servers to which a role was resolved when a fault began.
type choice struct {
	at      time.Duration
	role    sim.Target
	servers []node.ID
	implied bool // derived from another role that the fault targets
}

// AddChoice records the servers that a fault selected for a role such as "leader" or "minority", so
// that expectations can refer to them. It also records the roles that this implies; for example,
// selecting the leader determines the followers.
func (r *Recorder) AddChoice(role sim.Target, servers []node.ID) {
	now := r.world.Now()
	r.choices = append(r.choices, choice{now, role, servers, false})
	imply := func(role sim.Target, servers []node.ID) {
		r.choices = append(r.choices, choice{now, role, servers, true})
	}
	switch role {
	case sim.Leader:
		imply(sim.Followers, except(r.members(), servers))
	case sim.Followers:
		imply(sim.Leader, except(r.members(), servers))
	case sim.Minority:
		imply(sim.Majority, except(r.members(), servers))
	case sim.Majority:
		imply(sim.Minority, except(r.members(), servers))
	case sim.LeaderMinority:
		leader := slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return id != r.world.Leader() })
		if r.world.Leader() == 0 && len(servers) > 0 { // the leader may have just crashed
			leader = servers[:1]
		}
		imply(sim.Leader, leader)
		imply(sim.Followers, except(r.members(), leader))
		imply(sim.Minority, servers)
		imply(sim.Majority, except(r.members(), servers))
	}
}

func except(servers, excluded []node.ID) []node.ID {
	return slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return slices.Contains(excluded, id) })
}

// roster is the cluster's membership from a given time until the next change.
type roster struct {
	since   time.Duration
	members []node.ID
}

// TrackMembers restricts roles other than sim.All to the servers that members returns. The caller
// must not modify a slice that members has returned.
func (r *Recorder) TrackMembers(members func() []node.ID) {
	r.members = members
	r.recordMembers()
}

func (r *Recorder) recordMembers() {
	if members := r.members(); !slices.Equal(members, r.rosters[len(r.rosters)-1].members) {
		r.rosters = append(r.rosters, roster{r.world.Now(), members})
	}
}

// membersAt returns the membership after all events at the given time.
func (r *Recorder) membersAt(at time.Duration) (members []node.ID) {
	for _, one := range r.rosters {
		if one.since <= at {
			members = one.members
		}
	}
	return members
}

// resolve returns the servers to which target refers between start and end. If there are none, it
// returns an explanation instead.
func (r *Recorder) resolve(target sim.Target, start, end time.Duration) (servers []node.ID, whyNone string) {
	for part := range target.Parts() {
		var meant []node.ID
		if slices.Contains(roles, part) {
			meant = r.resolveRole(part, start, end)
		} else { // a server name, a region, or a sim.HitBy reference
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

// whyNone explains why one element of a target does not refer to any server before the given time.
func (r *Recorder) whyNone(part sim.Target, end time.Duration) string {
	switch {
	case slices.Contains(roles, part):
		return fmt.Sprintf("No fault had selected servers for the %q role by that time. %s", part, r.adviceOnRoles(end))
	case schedules.HasReference(part):
		return fmt.Sprintf("The fault %s did not affect any server. Pass a fault from the Schedule to sim.HitBy.", part)
	}
	return fmt.Sprintf("Region %q contains no servers. Use a region that is listed in the regions setting.", part)
}

// adviceOnRoles suggests an alternative to a role that no fault has targeted before the given time.
func (r *Recorder) adviceOnRoles(end time.Duration) string {
	hitsLeader := func(c choice) bool { return c.role == sim.Leader && !c.implied && c.at < end }
	if slices.ContainsFunc(r.choices, hitsLeader) {
		return "A fault targeted the leader. Use sim.Leader for that server, and sim.Followers for the others."
	}
	return "Use the same target as a fault, or server names such as S1+S2."
}

// resolveRole returns the servers chosen for role by the last fault before the span or, failing
// that, by the first fault within the span. If there is no such fault, the leader and followers are
// those at the start of the span.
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
		default: // two faults begin at the same time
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
		return except(r.membersAt(start), []node.ID{newest.id})
	}
	return nil
}
