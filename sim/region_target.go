package sim

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/node"
)

// region returns the name of the region that a single-element target refers to. The "region:"
// prefix may be omitted only for upper-case names, because otherwise every misspelt role would be a
// valid target.
func (t Target) region() (name string, ok bool) {
	name, hasPrefix := strings.CutPrefix(string(t), "region:")
	isCapitals := !strings.ContainsFunc(name, func(r rune) bool { return r < 'A' || r > 'Z' })
	// without the prefix, a single letter after O is not a region, because fifteen servers need at
	// most the regions A to O
	isStrayLetter := len(name) == 1 && name > "O"
	return name, name != "" && (hasPrefix || isCapitals && !isStrayLetter)
}

// Locate returns a copy of f in which each region in a target is replaced by the machines in that
// region, given the numbers of servers and clients in the world. A region expands to its servers
// and, for network faults, to its clients as well. A region that contains no such machines is left
// unchanged, so that [Schedule.ValidateFor] rejects it. If a partition names a region and leaves
// Other empty, it isolates the region from all other machines, including clients.
func (r Regions) Locate(f Fault, servers, clients int) Fault {
	if len(r.Servers) == 0 || f == nil || reflect.TypeOf(f).Kind() != reflect.Struct {
		return f
	}
	switch cut := f.(type) {
	case Partition:
		f = cut.isolatingRegions()
	case Flapping:
		cut.Partition = cut.isolatingRegions()
		f = cut
	}
	machines := machinesFor(f, servers, clients)
	located := reflect.New(reflect.TypeOf(f)).Elem()
	located.Set(reflect.ValueOf(f))
	for _, field := range fieldsOf(located.Type()) {
		if target, ok := field.of(f).(Target); ok {
			located.FieldByIndex(field.index).SetString(r.expand(target, machines))
		}
	}
	return located.Interface().(Fault)
}

// isolatingRegions sets Other to all servers and clients if Side names a region and Other is empty.
// Without this, clients in other regions could still reach the isolated region.
func (f Partition) isolatingRegions() Partition {
	for part := range f.Side.Parts() {
		if _, isRegion := part.region(); isRegion && f.Other == "" {
			f.Other = All + "+" + Clients
		}
	}
	return f
}

// machinesFor returns the machines that a region can expand to in fault f: all servers and, for
// network faults, all clients.
func machinesFor(f Fault, servers, clients int) (machines []node.ID) {
	for i := range servers {
		machines = append(machines, node.ID(1+i))
	}
	if traits := TraitsOf(f); traits.Affects == PartLinks || traits.Repairs == PartLinks {
		for i := range clients {
			machines = append(machines, node.ID(firstClient+i))
		}
	}
	return machines
}

// expand replaces each region in t with those of the given machines that are located in that
// region.
func (r Regions) expand(t Target, machines []node.ID) string {
	var parts []string
	for part := range t.Parts() {
		name, isRegion := part.region()
		inside := slices.DeleteFunc(slices.Clone(machines), func(id node.ID) bool { return r.of(id) != name })
		if isRegion && len(inside) > 0 {
			part = Machines(inside...)
		}
		parts = append(parts, string(part))
	}
	return strings.Join(parts, "+")
}

// locate calls Regions.Locate with the world's current numbers of servers and clients.
func (w *World) locate(f Fault) Fault {
	return w.config.Network.Regions.Locate(f, len(w.servers), len(w.clients))
}
