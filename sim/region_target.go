package sim

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/node"
)

// region returns the name of the region that a part of a target means. Only a name in capitals can do without the
// prefix. Otherwise each misspelt role would be a valid target.
func (t Target) region() (name string, ok bool) {
	name, hasPrefix := strings.CutPrefix(string(t), "region:")
	isCapitals := !strings.ContainsFunc(name, func(r rune) bool { return r < 'A' || r > 'Z' })
	isStrayLetter := len(name) == 1 && name > "O" // fifteen servers are at most in the regions A to O
	return name, name != "" && (hasPrefix || isCapitals && !isStrayLetter)
}

// Locate returns a fault whose targets name machines instead of regions, in a world with so many servers and
// clients. A region stands for its servers. In a fault of the network, it stands for its clients too. A region
// without such machines stays, and [Schedule.ValidateFor] rejects it. A partition without another side cuts a
// region off from all other machines, including clients.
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

// isolatingRegions fills in the other side of a region. Otherwise the clients of other regions would still reach it.
func (f Partition) isolatingRegions() Partition {
	for part := range f.Side.Parts() {
		if _, isRegion := part.region(); isRegion && f.Other == "" {
			f.Other = All + "+" + Clients
		}
	}
	return f
}

// machinesFor returns those that a region can stand for in a fault.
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

// expand replaces each region of a target with those of some machines that are in it.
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

// locate is Regions.Locate for the machines that the world has now.
func (w *World) locate(f Fault) Fault {
	return w.config.Network.Regions.Locate(f, len(w.servers), len(w.clients))
}
