package sim

import (
	"cmp"
	"reflect"
	"slices"

	"quorumlab/node"
)

// A fault draws the servers for its roles from its own random numbers, without a look at other faults. That suits a
// swarm, but not a person who crashes the leader and then "a follower". This file corrects those draws for the faults
// that a user has listed. A draw that needs no correction stays as it is.

// Choice says which servers the roles of a fault have meant in a run.
type Choice struct {
	Fault Fault
	// Servers has one element for each role in the fault's targets. It is nil if they have not been chosen.
	Servers []Target
}

// CoordinateRoles makes the roles of some faults take other faults into account. Call it before they begin.
//
//   - A random role takes servers that are down only if too few are up.
//   - Faults of different kinds that begin together get the same servers for the same role.
//   - Faults of one kind that begin together get different servers, and so do a minority and a majority.
//
// A fault keeps the Servers of an earlier run, unless they no longer fit its roles. [Recovery] and [Heal] stay as they are.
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

// Choices returns the faults with roles that CoordinateRoles got, with their servers. It reports whether the run
// differs from the one without that call.
func (w *World) Choices() (all []Choice, corrected bool) {
	return slices.Clone(w.roles.choices), w.roles.corrected
}

// roleLog has the coordinated faults of a world.
type roleLog struct {
	choices   []Choice
	indexes   map[Fault][]int // in choices; a schedule may have equal faults
	corrected bool
	diverged  bool // a role has not got its servers of the earlier run, so the later ones may not fit either
}

// claim is one part of a fault's targets, with its servers.
type claim struct {
	fault   *activeFault
	target  Target // the field that it is a part of
	part    Target
	stops   bool // the fault takes these servers down
	servers []*machine
	settled bool
	// Claims with the same part and label share their servers.
	label claimLabel
}

type claimLabel struct {
	nth   int    // among the claims of this kind of fault to this role
	saved Target // in an earlier run
}

// randomRoles are in the order in which they choose. Those with the fewest candidates come first.
var randomRoles = []Target{LeaderMinority, Follower, Minority, Majority, AnyOne}

// dependsOnRun reports whether a part of a target may mean other servers in another run.
func (t Target) dependsOnRun() bool {
	return t == Leader || t == Followers || slices.Contains(randomRoles, t) || t.isReference()
}

// targetsOf returns the targets of a fault that are not empty, in the order in which it resolves them.
func targetsOf(f Fault) (all []Target) {
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		if t, ok := field.of(f).(Target); ok && t != "" {
			all = append(all, t)
		}
	}
	return all
}

// rolesOf returns the parts of a fault's targets that depend on the run.
func rolesOf(f Fault) (all []Target) {
	for _, t := range targetsOf(f) {
		for part := range t.Parts() {
			if part.dependsOnRun() {
				all = append(all, part)
			}
		}
	}
	return all
}

// coordinate chooses the servers of a fault that is about to begin, and of those that begin with it. All of them
// see the cluster as it is before the first one strikes.
func (w *World) coordinate(first *activeFault) {
	if w.roles.indexes == nil || first.coordinated {
		return
	}
	leader := w.Leader()
	group := []*activeFault{first}
	if slices.Contains(w.planned, first) {
		group = slices.DeleteFunc(slices.Clone(w.planned), func(a *activeFault) bool {
			start, _ := a.fault.Window()
			return a != first && (a.begun || a.cancelled || start != w.Now())
		})
	}
	indexes := make(map[*activeFault]int)
	copies := make(map[Fault]int)
	for _, a := range group {
		a.coordinated = true
		a.leader = leader
		if listed := w.roles.indexes[a.fault]; copies[a.fault] < len(listed) {
			indexes[a] = listed[copies[a.fault]]
			copies[a.fault]++
			a.choice = new(w.roles.choices[indexes[a]])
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

// recordChoice saves the servers of a fault for a later run.
func (a *activeFault) recordChoice(into *Choice) {
	into.Servers = nil
	for _, c := range a.claims {
		into.Servers = append(into.Servers, targetOf(c.servers))
	}
}

// chooseServers gives their claims to those faults of a group that have a choice.
func (w *World) chooseServers(group []*activeFault) {
	claims := w.claimsOf(group)
	leader := w.leaderFor(claims)
	for _, c := range claims {
		switch {
		case c.settled:
		case c.part == Leader:
			w.settle(c, []*machine{leader})
		case c.part == Followers:
			w.settle(c, w.serversExcept(leader))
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

// claimsOf returns the claims of some faults, with the servers that each would take by itself. Their order doesn't depend
// on that of the schedule.
func (w *World) claimsOf(group []*activeFault) (claims []*claim) {
	for _, a := range group {
		a.identity = identity(a.fault)
	}
	group = slices.Clone(group)
	slices.SortStableFunc(group, func(a, b *activeFault) int { return cmp.Compare(a.identity, b.identity) })
	count := make(map[[2]string]int) // by kind and role
	for _, a := range group {
		s := streamOf(w.config.Seed, purposeFault, a.identity)
		located := w.locate(a.fault)
		traits := located.traits()
		for _, t := range targetsOf(located) {
			for part := range t.Parts() {
				c := &claim{fault: a, target: t, part: part, stops: t == traits.Stops && !traits.Triggered, settled: true}
				c.servers = slices.DeleteFunc(slices.Clone(w.draw(part, &s)), func(m *machine) bool { return !m.isServer() })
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

// restore gives the next claim of a fault its servers of an earlier run, if the cluster still has them.
func (w *World) restore(c *claim) {
	saved := c.fault.choice.Servers
	if len(c.fault.claims) >= len(saved) {
		return
	}
	target := saved[len(c.fault.claims)]
	ids, _ := target.Machines()
	servers := slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !slices.Contains(ids, m.id) })
	fits := len(servers) == len(c.servers)
	if c.part.isReference() { // its fault may have been removed or moved
		fits = len(c.servers) == 0 || !w.roles.diverged
	}
	if fits {
		c.servers = servers
		c.label = claimLabel{saved: target}
	}
}

// leaderFor returns the leader. If there is none, but some claim needs one, another server stands in for it.
func (w *World) leaderFor(claims []*claim) *machine {
	if id := w.Leader(); id != 0 {
		return w.machine(id)
	}
	for _, role := range []Target{Leader, LeaderMinority, Followers} {
		for _, c := range claims {
			if c.settled || c.part != role || len(c.servers) == 0 {
				continue
			}
			preferred := c.servers
			if role == Followers {
				preferred = w.serversExcept(c.servers...)
			}
			cost := make([]int, len(w.machines))
			for _, m := range w.servers {
				if m.isDown() != (role == Followers) && !w.keepsSaved(c) { // the followers should be those that are up
					cost[m.index] = costDown
				}
			}
			return w.cheapest(c, preferred, cost)[0]
		}
	}
	return nil
}

// The reasons against a server, by their weight.
const (
	costDown     = 1 << iota // or about to be
	costTaken                // by a fault of the same kind
	costOpposite             // in the minority, for a majority
	costLeader
)

// chooseFor chooses the servers of a random role, for a claim and for all that share them.
func (w *World) chooseFor(c *claim, all []*claim, leader *machine) {
	sharing := slices.DeleteFunc(slices.Clone(all), func(other *claim) bool {
		return other.settled || other.part != c.part || other.label != c.label
	})
	cost := make([]int, len(w.machines))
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

// keepsSaved reports whether a claim has servers of an earlier run, and no reason to doubt them. So removing a fault
// from a replay moves no other.
func (w *World) keepsSaved(c *claim) bool { return c.label.saved != "" && !w.roles.diverged }

// addCosts adds the reasons against each server for some claims.
func (w *World) addCosts(cost []int, claims, all []*claim) {
	for _, m := range w.servers {
		if m.isDown() {
			cost[m.index] |= costDown
		}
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

// costOfSharing returns what speaks against the servers of another claim.
func (c *claim) costOfSharing(other *claim) int {
	switch {
	case c.part == Majority && (other.part == Minority || other.part == LeaderMinority):
		return costOpposite
	case other.part == All, other.part == Followers && other.fault == c.fault: // the rest, as in the other side of a partition
		return 0
	case c.fault.fault.Kind() == other.fault.fault.Kind():
		return costTaken
	case other.stops, c.stops && slices.Contains(randomRoles, other.part):
		return costDown
	}
	return 0
}

// cheapest returns all servers, ordered by their cost. Among equals, the preferred ones come first, and then the others at
// random.
func (w *World) cheapest(c *claim, preferred []*machine, cost []int) []*machine {
	s := streamOf(w.config.Seed, purposeRoles, c.fault.identity)
	others := slices.DeleteFunc(w.choose(&s, len(w.servers), nil), func(m *machine) bool { return slices.Contains(preferred, m) })
	order := slices.Concat(preferred, others)
	slices.SortStableFunc(order, func(a, b *machine) int { return cmp.Compare(cost[a.index], cost[b.index]) })
	return order
}

// settle gives a claim its final servers.
func (w *World) settle(c *claim, servers []*machine) {
	c.servers = servers
	c.settled = true
	if c.label.saved != "" && c.label.saved != targetOf(servers) {
		w.roles.diverged = true
	}
}

func (w *World) serversExcept(some ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return slices.Contains(some, m) })
}

// isDown is false at time zero, although no machine has started yet.
func (m *machine) isDown() bool { return m.condition.down || !m.up && m.world.now > 0 }

// targetOf names some machines in the order of their numbers.
func targetOf(machines []*machine) Target {
	ids := make([]node.ID, len(machines))
	for i, m := range machines {
		ids[i] = m.id
	}
	slices.Sort(ids)
	return Machines(ids...)
}
