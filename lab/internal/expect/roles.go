package expect

import (
	"fmt"
	"slices"
	"strings"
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
			return nil, r.whyNone(part, start, end)
		}
		servers = append(servers, meant...)
	}
	slices.Sort(servers)
	return slices.Compact(servers), ""
}

// withAnyFollowers checks an expectation about target. If the span starts without a leader,
// sim.Followers may select no servers. The expectation is nevertheless met if it holds for all members,
// because it then holds whichever of them are regarded as followers.
func (r *Recorder) withAnyFollowers(target sim.Target, start, end time.Duration, check func(sim.Target) Outcome) Outcome {
	outcome := check(target)
	isLeaderless := r.leaders.reported && len(r.leaders.between(start, start)[0].all) == 0
	if outcome.Status != Untested || !isLeaderless || len(r.resolveRole(sim.Followers, start, end)) > 0 {
		return outcome
	}
	var parts []string
	for part := range target.Parts() {
		if part == sim.Followers {
			part = sim.Machines(r.membersAt(start)...)
		}
		parts = append(parts, string(part))
	}
	if check(sim.Target(strings.Join(parts, "+"))).Status == Met {
		return Outcome{}
	}
	return outcome
}

// whyNone explains why one element of a target does not refer to any server between start and end.
func (r *Recorder) whyNone(part sim.Target, start, end time.Duration) string {
	switch sides := r.sidesFor(start, end); {
	case isSide(part) && sides != nil:
		return fmt.Sprintf("It refers to the %q role, but the network partition %s. %s", part, describeSides(sides), r.adviceOnRoles(end))
	case r.leaders.reported && (part == sim.Leader || part == sim.Followers):
		return fmt.Sprintf("It refers to the %q role, which selects no server without a leader. Use sim.All, or name the servers, as in S1+S2.", part)
	case slices.Contains(roles, part):
		return fmt.Sprintf("It refers to the %q role, but no fault had targeted that role by then. %s", part, r.adviceOnRoles(end))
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
	return "Use a role that one of the faults targets, or name the servers, as in S1+S2."
}

// resolveRole returns the servers chosen for role by the last fault before the span or, failing
// that, by the first fault within the span. If there is no such fault, the leader and followers are
// those at the start of the span, and the minority and majority are the sides of a network partition.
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
	if isSide(role) {
		return r.resolveSide(role, start, end)
	}
	switch newest := r.leaders.between(start, start)[0].newest(); {
	case newest.id != 0 && role == sim.Leader:
		return []node.ID{newest.id}
	case newest.id != 0 && role == sim.Followers:
		return except(r.membersAt(start), []node.ID{newest.id})
	}
	return nil
}

// split is the state of the links between servers, from a given time until the next change.
type split struct {
	since time.Duration
	cut   [][2]node.ID // pairs of servers that cannot exchange messages, in both orders
}

// recordLinks records the combined effect of all faults on the links, because the sides of one
// fault mean little if another fault divides them again.
func (r *Recorder) recordLinks(connected func(from, to node.ID) bool) {
	now := split{since: r.world.Now()}
	for i, a := range r.servers {
		for _, b := range r.servers[:i] {
			if !connected(a, b) || !connected(b, a) {
				now.cut = append(now.cut, [2]node.ID{a, b}, [2]node.ID{b, a})
			}
		}
	}
	// Simultaneous faults take effect one at a time, and only their result matters.
	if last := len(r.splits) - 1; last >= 0 && r.splits[last].since == now.since {
		r.splits = r.splits[:last]
	}
	if last := len(r.splits) - 1; last < 0 || !slices.Equal(r.splits[last].cut, now.cut) {
		r.splits = append(r.splits, now)
	}
}

// sides returns the connected groups of members, smallest first, or nil if no link between members
// is cut.
func (s split) sides(members []node.ID) (sides [][]node.ID) {
	joinsMembers := func(pair [2]node.ID) bool { return len(except(pair[:], members)) == 0 }
	if !slices.ContainsFunc(s.cut, joinsMembers) {
		return nil
	}
	for len(members) > 0 {
		side := []node.ID{members[0]}
		for i := 0; i < len(side); i++ {
			for _, peer := range except(members, side) {
				if !slices.Contains(s.cut, [2]node.ID{side[i], peer}) {
					side = append(side, peer)
				}
			}
		}
		sides = append(sides, side)
		members = except(members, side)
	}
	slices.SortStableFunc(sides, func(a, b []node.ID) int { return len(a) - len(b) })
	return sides
}

// sidesFor returns the sides of the last network partition before a span or, failing that, of the
// first within the span. It returns nil if there is no such partition.
func (r *Recorder) sidesFor(start, end time.Duration) (chosen [][]node.ID) {
	for _, s := range r.splits {
		isFirstWithin := chosen == nil && s.since < end
		if s.since > start && !isFirstWithin {
			break
		}
		if sides := s.sides(r.membersAt(s.since)); sides != nil {
			chosen = sides
		}
	}
	return chosen
}

func isSide(role sim.Target) bool { return role == sim.Minority || role == sim.Majority }

// resolveSide returns the smaller or larger side of a network partition, or nil unless there are
// two unequal sides.
func (r *Recorder) resolveSide(role sim.Target, start, end time.Duration) []node.ID {
	switch sides := r.sidesFor(start, end); {
	case len(sides) != 2 || len(sides[0]) == len(sides[1]):
		return nil
	case role == sim.Minority:
		return sides[0]
	default:
		return sides[1]
	}
}

// describeSides returns a verb phrase that explains why a partition has no minority and majority.
func describeSides(sides [][]node.ID) string {
	if len(sides) == 1 {
		return "does not separate the members into two sides"
	}
	if len(sides) == 2 {
		return "has two sides of equal size"
	}
	return fmt.Sprintf("has %d sides instead of two", len(sides))
}
