package sim

import (
	"cmp"
	"reflect"
	"slices"

	"quorumlab/node"
)

// A fault can name its target by a role, such as "a follower". By default, each fault chooses a
// server for that role from its own random stream, independently of other faults. This suits
// randomly generated schedules, but surprises a user who crashes the leader and then a follower,
// and expects a running server to be chosen. We therefore adjust the random choices for the faults
// that a user listed explicitly. Choices that need no adjustment are left unchanged.

// Choice exists for Quorumlab's own packages. It records the servers to which a fault's roles
// resolved in a run.
type Choice struct {
	Fault Fault
	// Servers has one element for each role in the fault's targets. It is nil if the roles have not
	// been resolved yet.
	Servers []Target
}

// CoordinateRoles exists for Quorumlab's own packages. It makes the given faults take other faults
// into account when they resolve their roles. It must be called before the faults begin, and
// applies these rules:
//
//   - A random role selects servers that are down only if too few are up, and paused or isolated
//     servers only if too few other servers are running. A server is isolated if it cannot exchange
//     messages with a majority of the members.
//   - Simultaneous faults of different kinds resolve the same role to the same servers.
//   - Simultaneous faults of the same kind select different servers, as do a minority and a
//     majority.
//
// If a Choice contains Servers from an earlier run, the fault reuses them as long as they still
// match its roles. [Recovery] and [Heal] faults are not coordinated.
func (w *World) CoordinateRoles(faults ...Choice) {
	for _, c := range faults {
		if t := c.Fault.traits(); t.Heals != "" || t.Repairs != "" || len(rolesOf(c.Fault)) == 0 {
			continue
		}
		if w.roles.indexes == nil {
			w.roles.indexes = make(map[Fault][]int)
		}
		w.roles.indexes[c.Fault] = append(w.roles.indexes[c.Fault], len(w.roles.choices))
		w.roles.choices = append(w.roles.choices, c)
	}
}

// Choices exists for Quorumlab's own packages. It returns the faults that [World.CoordinateRoles]
// is coordinating, along with the servers chosen for them. It also reports whether coordination
// changed any choice, and therefore the run.
func (w *World) Choices() (all []Choice, corrected bool) {
	return slices.Clone(w.roles.choices), w.roles.corrected
}

// roleLog records the faults that were passed to CoordinateRoles, and the servers chosen for their
// targets.
type roleLog struct {
	choices   []Choice
	indexes   map[Fault][]int  // indexes into choices; a schedule may contain duplicate faults
	members   func() []node.ID // set by TrackMembers; may be nil
	corrected bool
	diverged  bool // a target resolved to different servers than in the saved run, so later saved choices may be invalid too
}

// claim associates one element of a fault's target, such as a role, with the servers that it
// selects.
type claim struct {
	fault   *activeFault
	target  Target // the complete target that contains part
	part    Target
	stops   bool // the fault crashes these servers
	servers []*machine
	settled bool
	// Targets that name the same role and have equal labels resolve to the same servers.
	label claimLabel
}

type claimLabel struct {
	nth   int    // how many times simultaneous faults of this kind have already named this role
	saved Target // servers chosen in an earlier run
}

// randomRoles lists the targets that select servers at random, in the order in which they are
// resolved, most constrained first.
var randomRoles = []Target{LeaderMinority, Follower, Minority, Majority, AnyOne}

// dependsOnRun reports whether a single-element target may select different servers in different
// runs.
func (t Target) dependsOnRun() bool {
	return t == Leader || t == Followers || slices.Contains(randomRoles, t) || t.isReference()
}

// TargetsOf returns a fault's non-empty targets, in the order in which the fault resolves them.
func TargetsOf(f Fault) (all []Target) {
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		if t, ok := field.of(f).(Target); ok && t != "" {
			all = append(all, t)
		}
	}
	return all
}

// rolesOf returns the elements of a fault's targets that may select different servers in different
// runs.
func rolesOf(f Fault) (all []Target) {
	for _, t := range TargetsOf(f) {
		for part := range t.Parts() {
			if part.dependsOnRun() {
				all = append(all, part)
			}
		}
	}
	return all
}

// coordinate chooses the servers for a fault that is about to begin, and for all other faults that
// begin at the same time. Every choice is based on the state of the cluster before any of these
// faults takes effect.
func (w *World) coordinate(first *activeFault) {
	if w.roles.indexes == nil || first.coordinated {
		return
	}
	leader := w.Leader()
	group := []*activeFault{first}
	if slices.Contains(w.planned, first) {
		group = slices.DeleteFunc(slices.Clone(w.planned), func(a *activeFault) bool {
			start, _ := a.fault.Window()
			beginsNow := !a.begun && !a.cancelled && start == w.Now()
			return a != first && !beginsNow
		})
	}
	indexes := make(map[*activeFault]int)
	copies := make(map[Fault]int)
	for _, a := range group {
		a.coordinated = true
		a.leader = leader
		if listed := w.roles.indexes[a.injected]; copies[a.injected] < len(listed) {
			indexes[a] = listed[copies[a.injected]]
			copies[a.injected]++
			a.choice = new(w.roles.choices[indexes[a]])
			if w.leaderAmong(w.members()) == nil {
				a.leader = 0
			}
		}
	}
	if len(indexes) == 0 {
		return
	}
	w.chooseServers(group)
	for _, a := range group {
		if a.choice != nil {
			a.recordChoice(&w.roles.choices[indexes[a]])
		}
	}
}

// recordChoice saves the servers chosen for a fault, so that a later run can reuse them.
func (a *activeFault) recordChoice(into *Choice) {
	into.Servers = nil
	for _, c := range a.claims {
		into.Servers = append(into.Servers, targetOf(c.servers))
	}
}

// chooseServers resolves the roles, such as leader or follower, that a group of simultaneous faults
// target. It stores the chosen servers in each fault's claims field.
func (w *World) chooseServers(group []*activeFault) {
	claims := w.claimsOf(group)
	leader := w.leaderFor(claims)
	for _, c := range claims {
		switch {
		case c.settled:
		case c.part == Leader:
			w.settle(c, []*machine{leader})
		case c.part == Followers:
			w.settle(c, excluding(w.members(), leader))
		case c.part.isReference():
			w.settle(c, c.servers)
		}
	}
	for _, role := range randomRoles {
		for _, c := range claims {
			if c.part == role && !c.settled {
				w.chooseFor(c, claims, leader)
			}
		}
	}
}

// claimsOf returns a claim for each element of the targets of a group of simultaneous faults. Each
// claim starts with the servers that the element would select without coordination, or with those
// saved from an earlier run. The order of the result doesn't depend on the order of the faults in
// the schedule.
func (w *World) claimsOf(group []*activeFault) (claims []*claim) {
	for _, a := range group {
		a.identity = identity(a.injected)
	}
	group = slices.Clone(group)
	slices.SortStableFunc(group, func(a, b *activeFault) int { return cmp.Compare(a.identity, b.identity) })
	count := make(map[[2]string]int) // keyed by fault kind and role
	for _, a := range group {
		s := streamOf(w.config.Seed, purposeFault, a.identity)
		located := w.locate(a.fault)
		traits := located.traits()
		candidates := w.servers
		if a.choice != nil {
			candidates = w.members()
		}
		for _, t := range TargetsOf(located) {
			for part := range t.Parts() {
				c := &claim{fault: a, target: t, part: part, stops: t == traits.Stops && !traits.Triggered, settled: true}
				c.servers = slices.DeleteFunc(slices.Clone(w.draw(part, &s, candidates)), func(m *machine) bool { return !m.isServer() })
				claims = append(claims, c)
				if a.choice == nil || !part.dependsOnRun() {
					continue
				}
				key := [2]string{a.fault.Kind(), string(part)}
				c.settled = false
				c.label.nth = count[key]
				count[key]++
				w.restore(c)
				a.claims = append(a.claims, c)
			}
		}
	}
	return claims
}

// restore lets a replay reuse the servers that c, one element of a fault's target, selected in an
// earlier run. It does nothing if no servers were saved, or if they no longer fit the target or the
// cluster.
func (w *World) restore(c *claim) {
	saved := c.fault.choice.Servers
	if len(c.fault.claims) >= len(saved) {
		return
	}
	target := saved[len(c.fault.claims)]
	ids, _ := target.Machines()
	candidates := w.members()
	if c.part.isReference() {
		candidates = w.servers
	}
	servers := slices.DeleteFunc(slices.Clone(candidates), func(m *machine) bool { return !slices.Contains(ids, m.id) })
	fits := len(servers) == len(c.servers)
	// the target refers to an earlier fault, which may have been removed or moved since the saved
	// run
	if c.part.isReference() {
		fits = len(c.servers) == 0 || !w.roles.diverged
	}
	if fits {
		c.servers = servers
		c.label = claimLabel{saved: target}
	}
}

// leaderFor returns the current leader. If there is no leader but one of the given targets depends
// on it, leaderFor chooses a server to stand in for the leader. Otherwise it returns nil.
func (w *World) leaderFor(claims []*claim) *machine {
	members := w.members()
	if leader := w.leaderAmong(members); leader != nil {
		return leader
	}
	for _, role := range []Target{Leader, LeaderMinority, Followers} {
		for _, c := range claims {
			if c.settled || c.part != role || len(c.servers) == 0 {
				continue
			}
			preferred := c.servers
			if role == Followers {
				preferred = excluding(members, c.servers...)
			}
			cost := make([]int, w.reach)
			// Choose the stand-in leader so that the target selects servers that are in service.
			for _, m := range members {
				switch {
				case w.keepsSaved(c):
				case role == Followers:
					cost[m.index] = -w.outageCost(m, members)
				default:
					cost[m.index] = w.outageCost(m, members)
				}
			}
			return w.cheapest(c, preferred, cost)[0]
		}
	}
	return nil
}

// Penalties for selecting a server, in increasing order of severity.
const (
	costUnreachable = 1 << iota // the server is paused or isolated
	costDown                    // the server is down or about to crash
	costTaken                   // a fault of the same kind has selected the server
	costOpposite                // the target is a majority, and a minority target has already selected the server
	costLeader
)

// chooseFor chooses the servers for a random role, such as "a follower", avoiding those that are
// out of service or already targeted. It assigns them to c and to every other target with the same
// role and label. A choice saved from an earlier run takes precedence.
func (w *World) chooseFor(c *claim, all []*claim, leader *machine) {
	sharing := slices.DeleteFunc(slices.Clone(all), func(other *claim) bool {
		return other.settled || other.part != c.part || other.label != c.label
	})
	cost := make([]int, w.reach)
	if !w.keepsSaved(c) {
		w.addCosts(cost, sharing, all)
	}
	switch {
	case leader == nil:
	case c.part == Follower:
		cost[leader.index] = costLeader
	case c.part == LeaderMinority:
		cost[leader.index] = -1
	}
	servers := w.cheapest(c, c.servers, cost)[:len(c.servers)]
	for _, one := range sharing {
		w.settle(one, servers)
	}
}

// keepsSaved reports whether a target's servers were saved from an earlier run and are still valid.
// Reusing them ensures that removing one fault from a replay doesn't change the targets of the
// others.
func (w *World) keepsSaved(c *claim) bool { return c.label.saved != "" && !w.roles.diverged }

// addCosts adds to cost, which is indexed by machine, the penalty for choosing each server for the
// given targets. Servers are penalised if they are out of service or other targets have already
// selected them.
func (w *World) addCosts(cost []int, claims, all []*claim) {
	members := w.members()
	for _, m := range members {
		cost[m.index] |= w.outageCost(m, members)
	}
	for _, other := range all {
		if !other.settled {
			continue
		}
		for _, c := range claims {
			for _, m := range other.servers {
				cost[m.index] |= c.costOfSharing(other)
			}
		}
	}
}

// costOfSharing returns the penalty for letting the target c select a server that another target,
// other, has already selected.
func (c *claim) costOfSharing(other *claim) int {
	otherIsMinority := other.part == Minority || other.part == LeaderMinority
	switch {
	case c.part == Majority && otherIsMinority:
		return costOpposite
	// The other target just means all remaining servers, as on the far side of a partition, so
	// overlapping with it costs nothing.
	case other.part == All, other.part == Followers && other.fault == c.fault:
		return 0
	case c.fault.fault.Kind() == other.fault.fault.Kind():
		return costTaken
	case other.stops, c.stops && slices.Contains(randomRoles, other.part):
		return costDown
	}
	return 0
}

// cheapest returns all members in increasing order of cost. Ties are broken in favour of the
// preferred servers, and then at random.
func (w *World) cheapest(c *claim, preferred []*machine, cost []int) []*machine {
	s := streamOf(w.config.Seed, purposeRoles, c.fault.identity)
	members := w.members()
	others := excluding(choose(&s, members, len(members), nil), preferred...)
	order := slices.Concat(preferred, others)
	slices.SortStableFunc(order, func(a, b *machine) int { return cmp.Compare(cost[a.index], cost[b.index]) })
	return order
}

// settle fixes the servers that one element of a fault's target selects, and records whether they
// differ from those saved from an earlier run.
func (w *World) settle(c *claim, servers []*machine) {
	c.servers = servers
	c.settled = true
	if c.label.saved != "" && c.label.saved != targetOf(servers) {
		w.roles.diverged = true
	}
}

// isDown reports whether the machine is down. A machine that has not had its initial boot at time
// zero does not count as down.
func (m *machine) isDown() bool {
	if m.condition.down {
		return true
	}
	return !m.up && m.world.now > 0
}

// targetOf returns a target that names the given machines, sorted by ID.
func targetOf(machines []*machine) Target {
	ids := make([]node.ID, len(machines))
	for i, m := range machines {
		ids[i] = m.id
	}
	slices.Sort(ids)
	return Machines(ids...)
}

// TrackMembers makes roles refer to the cluster as it is when a fault begins. It applies to the
// faults that were passed to [World.CoordinateRoles]. Every server role except [All] then selects
// among the servers that members returns, and takes its size from their number.
//
// The members function must not affect the run. If it returns no servers, all servers are members.
func (w *World) TrackMembers(members func() []node.ID) { w.roles.members = members }

// members returns the servers among which coordinated roles select, in order of ID.
func (w *World) members() []*machine {
	if w.roles.members == nil {
		return w.servers
	}
	ids := w.roles.members()
	members := slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !slices.Contains(ids, m.id) })
	if len(members) == 0 {
		return w.servers
	}
	return members
}

// leaderAmong returns the current leader, or nil if none of the given servers is the leader. A
// leader that was removed while it was paused or isolated does not lead the current members.
func (w *World) leaderAmong(servers []*machine) *machine {
	leader := w.Leader()
	for _, m := range servers {
		if m.id == leader {
			return m
		}
	}
	return nil
}

// outageCost returns the penalty for selecting a member that an earlier fault has already taken out
// of service.
func (w *World) outageCost(m *machine, members []*machine) int {
	switch {
	case m.isDown():
		return costDown
	case m.condition.paused, w.isIsolated(m, members):
		return costUnreachable
	}
	return 0
}

// isIsolated reports whether the active faults prevent m from exchanging messages with a majority
// of the members, including itself.
func (w *World) isIsolated(m *machine, members []*machine) bool {
	now := underFaults{w, w.active}
	canExchange := func(peer *machine) bool {
		return !now.faultsOn(m, peer).blocks() && !now.faultsOn(peer, m).blocks()
	}
	reached := 0
	for _, peer := range members {
		if peer == m || canExchange(peer) {
			reached++
		}
	}
	return reached <= len(members)/2
}

// excluding returns a copy of servers without the excluded machines.
func excluding(servers []*machine, excluded ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(servers), func(m *machine) bool { return slices.Contains(excluded, m) })
}

// ResolveLinks returns a copy of an active fault that delays, drops or duplicates messages, with
// machine names instead of roles. It returns nil for other faults.
func (w *World) ResolveLinks(fault Fault) Fault {
	senders, receivers, both := w.linkEnds(fault)
	named := func(t Target, ids []node.ID) Target {
		if t == "" || t == All || len(ids) == 0 {
			return t
		}
		return Machines(slices.Compact(slices.Sorted(slices.Values(ids)))...)
	}
	switch f := valueOf(fault).(type) {
	case Disturbance:
		f.Target = named(f.Target, both)
		return f
	case SlowNetwork:
		f.Target = named(f.Target, both)
		return f
	case Bandwidth:
		f.Target = named(f.Target, both)
		return f
	case Echo:
		f.Target = named(f.Target, both)
		return f
	case Filter:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	case OneMessage:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	case Clog:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	}
	return nil
}

// linkEnds returns the machines that an active fault selects as senders, as receivers, and as both
// ends of a link.
func (w *World) linkEnds(f Fault) (senders, receivers, both []node.ID) {
	for _, a := range w.active {
		if a.effect.link == nil || !a.is(f) {
			continue
		}
		// A fault affects a bystander only through an empty target, which ResolveLinks leaves empty.
		machines := w.representatives()
		sends, receives := make([]bool, len(machines)), make([]bool, len(machines))
		for i, from := range machines {
			if w.changesLink(a, from, from) {
				both = append(both, from.id)
			}
			for j, to := range machines {
				isKnown := sends[i] && receives[j]
				if !isKnown && w.changesLink(a, from, to) {
					sends[i], receives[j] = true, true
				}
			}
		}
		for i, m := range machines {
			if sends[i] {
				senders = append(senders, m.id)
			}
			if receives[i] {
				receivers = append(receivers, m.id)
			}
		}
	}
	return senders, receivers, both
}
