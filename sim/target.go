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
// is not in capitals; see [Regions.Locate]), or several of these joined by "+".
type Target string

// The roles that a target can name. A role that chooses at random uses the fault's own random
// numbers.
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
		if _, ok := part.machine(); !ok && !isRegion && !slices.Contains(roles, part) {
			advice := "for a region, write region:NAME"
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
	watched := w.roleChosen != nil && w.beginning != nil
	var chosen []node.ID // by one part
	add := func(machines ...*machine) {
		for _, m := range machines {
			set[m.index] = true
			if watched && m.isServer() {
				chosen = append(chosen, m.id)
			}
		}
	}
	for part := range t.Parts() {
		switch part {
		case All:
			add(w.servers...)
		case AnyOne:
			add(w.choose(s, 1, nil)...)
		case Leader:
			add(w.leaderOrOne(s))
		case Followers:
			leader := w.leaderOrOne(s)
			for _, m := range w.servers {
				if m != leader {
					add(m)
				}
			}
		case Follower:
			leader := w.leaderOrOne(s)
			others := slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return m == leader })
			if len(others) > 0 {
				add(others[s.below(len(others))])
			}
		case Minority:
			add(w.choose(s, (len(w.servers)-1)/2, nil)...)
		case Majority:
			add(w.choose(s, len(w.servers)/2+1, nil)...)
		case LeaderMinority:
			add(w.choose(s, (len(w.servers)-1)/2, w.leaderOrOne(s))...)
		case Clients:
			add(w.clients...)
		default:
			id, _ := part.machine()
			if m := w.machine(id); m != nil {
				add(m)
			}
		}
		if watched {
			w.roleChosen(part, chosen)
			chosen = nil
		}
	}
	for _, m := range w.clients {
		if m.host != nil && set.has(m.host) {
			add(m)
		}
	}
	if w.beginning != nil {
		w.beginning.aim(set)
	}
	return set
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
	set := w.resolve(t, &s)
	var all []node.ID
	for _, m := range w.machines {
		if set.has(m) {
			all = append(all, m.id)
		}
	}
	return all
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
