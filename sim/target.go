package sim

import (
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Target is the set of machines that a fault affects: machines by name ("S1", "C2"), a role
// that a machine has when the fault begins ("leader"), a region ("JP", or "region:east" if its name
// is not in capitals; see [Regions.Locate]), the servers of an earlier fault (see [HitBy]), or several of these
// joined by "+".
type Target string

// The roles that a target can name. A role that chooses at random uses the fault's own random
// numbers. See also [World.CoordinateRoles].
const (
	All            Target = "all"             // every server
	AnyOne         Target = "one"             // a random server
	Leader         Target = "leader"          // the leader, or a random server if there is none
	Followers      Target = "followers"       // every server except the leader, or except a random one
	Follower       Target = "follower"        // one of the followers, at random; none of a single server
	Minority       Target = "minority"        // as many random servers as a majority can do without
	Majority       Target = "majority"        // the smallest majority, at random
	LeaderMinority Target = "leader-minority" // the leader and random others, a minority in all
	Clients        Target = "clients"         // every client
)

var roles = []Target{All, AnyOne, Leader, Followers, Follower, Minority, Majority, LeaderMinority, Clients}

// Machine is the target that is one machine.
func Machine(id node.ID) Target { return Target(Name(id)) }

// Machines is the target that is several machines.
func Machines(ids ...node.ID) Target {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = Name(id)
	}
	return Target(strings.Join(names, "+"))
}

// TargetOf returns the target of a fault, empty if it has none.
func TargetOf(f Fault) Target {
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		if field.name != "target" {
			continue
		}
		if target, ok := field.of(f).(Target); ok {
			return target
		}
	}
	return ""
}

// Parts returns the machines and roles that a target joins.
func (t Target) Parts() iter.Seq[Target] {
	return func(yield func(Target) bool) {
		for part := range strings.SplitSeq(string(t), "+") {
			if !yield(Target(part)) {
				return
			}
		}
	}
}

// Machines returns the machines that a target names, and reports whether it names no roles.
func (t Target) Machines() (machines []node.ID, only bool) {
	only = true
	for part := range t.Parts() {
		if id, ok := part.machine(); ok {
			machines = append(machines, id)
		} else {
			only = false
		}
	}
	return machines, only
}

// Includes reports whether a machine or role is one of the parts of a target.
func (t Target) Includes(part Target) bool {
	for p := range t.Parts() {
		if p == part {
			return true
		}
	}
	return false
}

// machine is the inverse of Machine.
func (t Target) machine() (node.ID, bool) {
	if len(t) < 2 || t[0] != 'S' && t[0] != 'C' { // for a role, ParseInt would allocate an error
		return 0, false
	}
	number, err := strconv.ParseInt(string(t[1:]), 10, 16)
	switch {
	case err != nil || number < 1:
		return 0, false
	case t[0] == 'S' && number < firstClient:
		return node.ID(number), true
	case t[0] == 'C':
		return node.ID(firstClient + number - 1), true
	}
	return 0, false
}

func (t Target) validate(field string) error {
	if t == "" {
		return names.Errorf(field, "missing; want a machine such as S1 or C1, or one of %v", roles)
	}
	for part := range t.Parts() {
		_, isRegion := part.region()
		if _, ok := part.machine(); !ok && !isRegion && !slices.Contains(roles, part) && !part.isReference() {
			advice := "for a region, write region:NAME"
			if strings.Contains(string(part), "@") {
				advice = "for the servers of an earlier fault, write its kind and its start, as in crash@1s"
			}
			if joined := t.joinedByPlus(); joined != t && joined.validate(field) == nil {
				advice = "for several, write " + string(joined)
			}
			return names.Errorf(field, "%q is neither a machine such as S1 or C1 nor one of %v; %s", part, roles, advice)
		}
	}
	return nil
}

// joinedByPlus replaces the separators that users try instead of +.
func (t Target) joinedByPlus() Target {
	isSeparator := func(r rune) bool { return strings.ContainsRune("+, ", r) }
	parts := strings.FieldsFunc(string(t), isSeparator)
	if len(parts) < 2 {
		return t
	}
	return Target(strings.Join(parts, "+"))
}

// validateOptional is validate for a field that may be empty.
func (t Target) validateOptional(field string) error {
	if t == "" {
		return nil
	}
	return t.validate(field)
}

// links describes the links of a target. An empty target means all links.
func (t Target) links() string {
	if t == "" {
		return "all links"
	}
	return "the links of " + string(t)
}

// exists returns an error if a valid target names a machine that a world does not have.
func (t Target) exists(servers, clients int) error {
	for part := range t.Parts() {
		id, named := part.machine()
		region, isRegion := part.region()
		switch {
		case isRegion:
			return fmt.Errorf("no server is in a region %.40q; name one that the setting regions has, a machine such as S1, or one of %v", region, roles)
		case named && id < firstClient && int(id) > servers:
			return fmt.Errorf("there is no %s; there are %d servers", part, servers)
		case named && id > firstClient+node.ID(clients)-1:
			return fmt.Errorf("there is no %s; there are %d clients", part, clients)
		case !named && servers == 0 && part != All && part != Clients:
			return fmt.Errorf("%s is none of 0 servers", part)
		}
	}
	return nil
}

// machineSet is a set of machines by index.
type machineSet []bool

func (s machineSet) has(m *machine) bool { return int(m.index) < len(s) && s[m.index] }

// without returns the machines of a set that are not in another.
func (s machineSet) without(other machineSet) machineSet {
	rest := make(machineSet, len(s))
	for i := range s {
		rest[i] = s[i] && !other[i]
	}
	return rest
}

// resolve returns the machines that a target means at this moment.
func (w *World) resolve(t Target, s *stream) machineSet {
	set := make(machineSet, len(w.machines))
	for part := range t.Parts() {
		machines := w.draw(part, s) // even if they are replaced, so that the fault's other random numbers stay the same
		if part.dependsOnRun() && len(w.unresolved) > 0 {
			chosen := w.unresolved[0].servers
			w.unresolved = w.unresolved[1:]
			w.roles.corrected = w.roles.corrected || targetOf(chosen) != targetOf(machines)
			machines = chosen
		}
		for _, m := range machines {
			set[m.index] = true
		}
		if w.roleChosen != nil && w.beginning != nil {
			w.roleChosen(part, serversAmong(machines))
		}
	}
	for _, m := range w.clients {
		if m.host != nil && set.has(m.host) {
			set[m.index] = true
		}
	}
	if w.beginning != nil {
		w.beginning.aim(set)
	}
	return set
}

// draw returns the machines of one part of a target, whatever other faults do. The caller must not change the list.
func (w *World) draw(part Target, s *stream) []*machine {
	switch part {
	case All:
		return w.servers
	case AnyOne:
		return w.choose(s, 1, nil)
	case Leader:
		return w.leaderOrOne(s).alone()
	case Followers:
		return w.serversExcept(w.leaderOrOne(s))
	case Follower:
		others := w.serversExcept(w.leaderOrOne(s))
		if len(others) == 0 {
			return nil
		}
		return others[s.below(len(others))].alone()
	case Minority:
		return w.choose(s, (len(w.servers)-1)/2, nil)
	case Majority:
		return w.choose(s, len(w.servers)/2+1, nil)
	case LeaderMinority:
		return w.choose(s, (len(w.servers)-1)/2, w.leaderOrOne(s))
	case Clients:
		return w.clients
	}
	if part.isReference() {
		return w.referredTo(part)
	}
	id, _ := part.machine()
	if m := w.machine(id); m != nil {
		return m.alone()
	}
	return nil
}

// alone returns a list with only this machine, without an allocation.
func (m *machine) alone() []*machine { return m.world.machines[m.index : m.index+1 : m.index+1] }

func serversAmong(machines []*machine) (servers []node.ID) {
	for _, m := range machines {
		if m.isServer() {
			servers = append(servers, m.id)
		}
	}
	return servers
}

// Colocate makes each fault that names one client hit another one too. Without the host, it does nothing.
func (w *World) Colocate(guest, host node.ID) { w.known(guest).host = w.machine(host) }

// WatchRoles sets a function that is called when a fault begins, with each part of its targets and the servers that this
// part means.
func (w *World) WatchRoles(chosen func(role Target, servers []node.ID)) { w.roleChosen = chosen }

// Targets returns the machines that a fault's target would mean if the fault began now. A
// script uses it to end a fault for some of them only.
func (w *World) Targets(f Fault, t Target) []node.ID {
	s := streamOf(w.config.Seed, purposeFault, identity(f))
	if regions := w.config.Network.Regions; len(regions.Servers) > 0 {
		t = Target(regions.expand(t, machinesFor(f, len(w.servers), len(w.clients))))
	}
	w.unresolved = w.claimsFrom(f, t)
	set := w.resolve(t, &s)
	w.unresolved = nil
	var all []node.ID
	for _, m := range w.machines {
		if set.has(m) {
			all = append(all, m.id)
		}
	}
	return all
}

// claimsFrom returns the claims of a coordinated fault, from those of one of its targets on.
func (w *World) claimsFrom(f Fault, t Target) []*claim {
	a := w.announced
	if a == nil || a.fault != f {
		if w.roles.indexes[f] == nil {
			return nil
		}
		a = &activeFault{fault: f, choice: &Choice{Fault: f}}
		w.chooseServers([]*activeFault{a})
	}
	i := slices.IndexFunc(a.claims, func(c *claim) bool { return strings.HasPrefix(string(c.target)+"+", string(t)+"+") })
	if i < 0 {
		return nil
	}
	return a.claims[i:]
}

// resolveLinks is resolve for links. An empty target means all links.
func (w *World) resolveLinks(t Target, s *stream) machineSet {
	if t == "" {
		t = All + "+" + Clients
	}
	return w.resolve(t, s)
}

func (w *World) leaderOrOne(s *stream) *machine {
	if id := w.Leader(); id != 0 {
		return w.machine(id)
	}
	return w.choose(s, 1, nil)[0]
}

// choose draws count servers, first among them if it is not nil.
func (w *World) choose(s *stream, count int, first *machine) []*machine {
	order := slices.Clone(w.servers)
	for i := range order {
		j := i + s.below(len(order)-i)
		order[i], order[j] = order[j], order[i]
	}
	if at := slices.Index(order, first); at > 0 {
		order[0], order[at] = order[at], order[0]
	}
	return order[:count]
}
