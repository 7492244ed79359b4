package sim

import (
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Target selects the machines that a fault affects. It consists of one or more of the following
// elements, joined by "+":
//
//   - a machine name, such as "S1" or "C2"
//   - a role, such as "leader", which is resolved when the fault begins
//   - a region, such as "JP", or "region:east" if the name is not upper case (see [Regions.Locate])
//   - a reference to the servers affected by an earlier fault (see [HitBy])
//
// In the faults that you list in a scenario, a repeated random role selects different servers. For
// example, "follower+follower" selects two followers.
type Target string

// The roles that a target can name. Random roles are resolved using the fault's own random stream.
// See also [World.CoordinateRoles] and [World.TrackMembers].
const (
	All            Target = "all"             // every server
	AnyOne         Target = "one"             // a random server
	Leader         Target = "leader"          // the leader, or a random server if there is none
	Followers      Target = "followers"       // every server except the one that Leader would select
	Follower       Target = "follower"        // a random follower; selects nothing in a single-server cluster
	Minority       Target = "minority"        // a random minority of the largest possible size
	Majority       Target = "majority"        // a random majority of the smallest possible size
	LeaderMinority Target = "leader-minority" // like Minority, but includes the leader
	Clients        Target = "clients"         // every client
)

var roles = []Target{All, AnyOne, Leader, Followers, Follower, Minority, Majority, LeaderMinority, Clients}

// Machine returns a target that selects the machine with the given ID.
func Machine(id node.ID) Target { return Target(Name(id)) }

// Machines returns a target that selects the machines with the given IDs.
func Machines(ids ...node.ID) Target {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = Name(id)
	}
	return Target(strings.Join(names, "+"))
}

// TargetOf returns the value of a fault's Target field, or "" if it has no such field.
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

// WithTarget returns a copy of f with a new value in its Target field, or f itself if it has no such
// field.
func WithTarget(f Fault, target Target) Fault {
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		if _, ok := field.of(f).(Target); ok && field.name == "target" {
			return editCopy(f, func(fields reflect.Value) {
				unsharedField(fields, field.index).SetString(string(target))
			})
		}
	}
	return f
}

// unsharedField is like v.FieldByIndex, but copies any built-in fault that is embedded by pointer,
// so that setting the field does not modify the user's scenario.
func unsharedField(v reflect.Value, index []int) reflect.Value {
	for _, i := range index {
		isBuiltInPointer := v.Kind() == reflect.Pointer && v.Type().Elem().PkgPath() == thisPackage
		if isBuiltInPointer && v.CanSet() {
			copied := reflect.New(v.Type().Elem())
			copied.Elem().Set(v.Elem())
			v.Set(copied)
		}
		v = reflect.Indirect(v).Field(i)
	}
	return v
}

// Parts returns an iterator over the elements of the target, which are separated by "+".
func (t Target) Parts() iter.Seq[Target] {
	return func(yield func(Target) bool) {
		for part := range strings.SplitSeq(string(t), "+") {
			if !yield(Target(part)) {
				return
			}
		}
	}
}

// Machines returns the machines that the target names explicitly, and reports whether the target
// consists only of machine names.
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

// Includes reports whether part is one of the target's elements. It compares names and does not
// resolve roles.
func (t Target) Includes(part Target) bool {
	for p := range t.Parts() {
		if p == part {
			return true
		}
	}
	return false
}

// machine parses a target that names a single machine, such as "S1", and returns its ID.
func (t Target) machine() (node.ID, bool) {
	if len(t) < 2 {
		return 0, false
	}
	if t[0] != 'S' && t[0] != 'C' { // reject roles early, because ParseInt would allocate an error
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
				advice = "for the servers affected by an earlier fault, write its kind and start time, such as crash@1s"
			}
			if joined := t.joinedByPlus(); joined != t && joined.validate(field) == nil {
				advice = "to combine targets, write " + string(joined)
			}
			return names.Errorf(field, "%q is not a machine such as S1 or C1, or one of %v; %s", part, roles, advice)
		}
	}
	return nil
}

// joinedByPlus replaces commas and spaces, which users often try as separators, with "+".
func (t Target) joinedByPlus() Target {
	isSeparator := func(r rune) bool { return strings.ContainsRune("+, ", r) }
	parts := strings.FieldsFunc(string(t), isSeparator)
	if len(parts) < 2 {
		return t
	}
	return Target(strings.Join(parts, "+"))
}

// validateOptional is like validate, but accepts an empty target.
func (t Target) validateOptional(field string) error {
	if t == "" {
		return nil
	}
	return t.validate(field)
}

// links returns a phrase that describes the links to and from the target. An empty target denotes
// all links.
func (t Target) links() string {
	if t == "" {
		return "all links"
	}
	if t.isReference() {
		return "links to and from the servers affected by " + string(t)
	}
	return "links to and from " + t.phrase()
}

// phrase returns the target as it appears in a fault's description. It spells out the roles whose
// names would be unclear on their own.
func (t Target) phrase() string {
	switch t {
	case All:
		return "all servers"
	case AnyOne:
		return "one server"
	}
	return string(t)
}

// exists returns an error if a syntactically valid target refers to a machine or region that does
// not exist, given the numbers of servers and clients.
func (t Target) exists(servers, clients int) error {
	for part := range t.Parts() {
		id, named := part.machine()
		region, isRegion := part.region()
		switch {
		case isRegion:
			return fmt.Errorf("no server is in region %.40q; want a region from the regions setting, a machine such as S1, or one of %v",
				region, roles)
		case named && id < firstClient && int(id) > servers:
			return fmt.Errorf("there is no %s; %s", part, thereAre(servers, "server"))
		case named && id > firstClient+node.ID(clients)-1:
			return fmt.Errorf("there is no %s; %s", part, thereAre(clients, "client"))
		case !named && servers == 0 && part != All && part != Clients:
			return fmt.Errorf("%s selects nothing, because there are no servers", part)
		}
	}
	return nil
}

func thereAre(count int, noun string) string {
	if count == 1 {
		return "there is 1 " + noun
	}
	return "there are " + names.Count(count, noun)
}

// machineSet is a set of machines, indexed by machine.index. Machines beyond its length are not in
// the set.
type machineSet []bool

func (s machineSet) has(m *machine) bool { return int(m.index) < len(s) && s[m.index] }

// add adds m to the set, on behalf of a fault that selects it.
func (s *machineSet) add(m *machine) {
	m.world.extendReach(m)
	for len(*s) <= int(m.index) {
		*s = append(*s, false)
	}
	(*s)[m.index] = true
}

// without returns the machines that are in s but not in other.
func (s machineSet) without(other machineSet) machineSet {
	rest := make(machineSet, len(s))
	for i := range s {
		rest[i] = s[i] && (i >= len(other) || !other[i])
	}
	return rest
}

// resolve returns the machines that a target selects at the current time.
func (w *World) resolve(t Target, s *stream) machineSet {
	set := make(machineSet, 0, w.reach)
	for part := range t.Parts() {
		// Make the random choice even if CoordinateRoles overrides it below, so that the fault's
		// later random numbers don't change.
		machines := w.draw(part, s, w.servers)
		if part.dependsOnRun() && len(w.unresolved) > 0 {
			chosen := w.unresolved[0].servers
			w.unresolved = w.unresolved[1:]
			w.roles.corrected = w.roles.corrected || targetOf(chosen) != targetOf(machines)
			machines = chosen
		}
		for _, m := range machines {
			set.add(m)
		}
		if w.roleChosen != nil && w.beginning != nil {
			w.roleChosen(part, serversAmong(machines))
		}
	}
	for _, m := range w.guests {
		if m.host != nil && set.has(m.host) {
			set.add(m)
		}
	}
	if w.beginning != nil {
		w.beginning.aim(set)
	}
	return set
}

// draw returns the machines that a single-element target selects, without coordinating with other
// faults. Server roles other than All select among the given members. The caller must not modify
// the result.
func (w *World) draw(part Target, s *stream, members []*machine) []*machine {
	switch part {
	case All:
		return w.servers
	case AnyOne:
		return choose(s, members, 1, nil)
	case Leader:
		return w.leaderOrOne(s, members).alone()
	case Followers:
		return excluding(members, w.leaderOrOne(s, members))
	case Follower:
		others := excluding(members, w.leaderOrOne(s, members))
		if len(others) == 0 {
			return nil
		}
		return others[s.below(len(others))].alone()
	case Minority:
		return choose(s, members, (len(members)-1)/2, nil)
	case Majority:
		return choose(s, members, len(members)/2+1, nil)
	case LeaderMinority:
		return choose(s, members, (len(members)-1)/2, w.leaderOrOne(s, members))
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

// alone returns a slice that contains only m, without allocating.
func (m *machine) alone() []*machine { return m.world.machines[m.index : m.index+1 : m.index+1] }

func serversAmong(machines []*machine) (servers []node.ID) {
	for _, m := range machines {
		if m.isServer() {
			servers = append(servers, m.id)
		}
	}
	return servers
}

// Colocate makes every fault that targets host also affect the client guest. It has no effect if
// host does not exist.
func (w *World) Colocate(guest, host node.ID) {
	m := w.known(guest)
	m.host = w.machine(host)
	if i, found := slices.BinarySearchFunc(w.guests, guest, compareID); !found && !m.isServer() {
		w.guests = slices.Insert(w.guests, i, m)
	}
}

func compareID(m *machine, id node.ID) int { return cmp.Compare(m.id, id) }

// WatchRoles registers a function that is called whenever a fault begins, once for each element of
// the fault's targets, with the servers that the element selected.
func (w *World) WatchRoles(chosen func(role Target, servers []node.ID)) { w.roleChosen = chosen }

// Targets returns the machines that target t of fault f would select if the fault began now. A
// script can use it to end a fault for only some of those machines.
func (w *World) Targets(f Fault, t Target) []node.ID {
	s := streamOf(w.config.Seed, purposeFault, identity(f))
	if regions := w.config.Network.Regions; len(regions.Servers) > 0 {
		t = Target(regions.expand(t, machinesFor(f, len(w.servers), len(w.clients))))
	}
	w.unresolved = w.claimsFrom(f, t)
	set := w.resolve(t, &s)
	w.unresolved = nil
	var all []node.ID
	for _, m := range w.reached() {
		if set.has(m) {
			all = append(all, m.id)
		}
	}
	return all
}

// claimsFrom returns the servers that CoordinateRoles chose for each role in f's targets, starting
// with the first role in target t. It returns nil if f is not coordinated.
func (w *World) claimsFrom(f Fault, t Target) []*claim {
	a := w.announced
	if a == nil || !a.is(f) {
		if w.roles.indexes[f] == nil {
			return nil
		}
		a = newActiveFault(f)
		a.choice = &Choice{Fault: f}
		w.chooseServers([]*activeFault{a})
	}
	i := slices.IndexFunc(a.claims, func(c *claim) bool { return strings.HasPrefix(string(c.target)+"+", string(t)+"+") })
	if i < 0 {
		return nil
	}
	return a.claims[i:]
}

// resolveLinks is like resolve, but an empty target selects all machines, and therefore all links.
func (w *World) resolveLinks(t Target, s *stream) machineSet {
	if t == "" {
		t = All + "+" + Clients
	}
	return w.resolve(t, s)
}

func (w *World) leaderOrOne(s *stream, members []*machine) *machine {
	if leader := w.leaderAmong(members); leader != nil {
		return leader
	}
	return choose(s, members, 1, nil)[0]
}

// choose returns count distinct elements of servers, chosen at random. If first is not nil, it is
// the first element of the result.
func choose(s *stream, servers []*machine, count int, first *machine) []*machine {
	order := slices.Clone(servers)
	for i := range order {
		j := i + s.below(len(order)-i)
		order[i], order[j] = order[j], order[i]
	}
	if at := slices.Index(order, first); at > 0 {
		order[0], order[at] = order[at], order[0]
	}
	return order[:count]
}

// HitBy returns a target that selects the servers affected by an earlier fault, regardless of their
// current roles. If that fault has two targets, only the first is used. In a schedule file, write
// the fault's kind and start time, such as "crash@1s".
//
// Because the target records only the kind and start time, it selects the servers of every fault
// that matches both. A lab.Scenario rejects its Schedule if the matching faults are not all equal.
func HitBy(earlier Fault) Target {
	start, _ := earlier.Window()
	return Target(earlier.Kind() + "@" + start.String())
}

// reference parses a target created by HitBy into the earlier fault's kind and start time.
func (t Target) reference() (kind string, start time.Duration, ok bool) {
	kind, at, found := strings.Cut(string(t), "@")
	if !found || kinds[kind] == nil {
		return "", 0, false
	}
	start, err := time.ParseDuration(at)
	return kind, start, err == nil
}

func (t Target) isReference() bool {
	_, _, ok := t.reference()
	return ok
}

// isReferredToBy reports whether t, which was created by HitBy, matches the fault's kind and start time.
func (a *activeFault) isReferredToBy(t Target) bool {
	kind, start, _ := t.reference()
	began, _ := a.fault.Window()
	return began == start && a.fault.Kind() == kind
}

// referredTo returns the servers selected by a target created by HitBy. The result is empty if the
// fault that it refers to has not begun.
func (w *World) referredTo(t Target) []*machine {
	hit := make(machineSet, w.reach)
	for _, a := range w.begun {
		if !a.isReferredToBy(t) {
			continue
		}
		for _, m := range w.servers {
			if a.fault.traits().Triggered {
				hit[m.index] = hit[m.index] || slices.Contains(a.machines, m.id)
			} else {
				hit[m.index] = hit[m.index] || a.targets.has(m)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !hit.has(m) })
}

// hasOnlyClients reports whether every element of the target refers to clients.
func (t Target) hasOnlyClients() bool {
	for part := range t.Parts() {
		id, named := part.machine()
		isClient := named && id >= firstClient
		if !isClient && part != Clients {
			return false
		}
	}
	return true
}
