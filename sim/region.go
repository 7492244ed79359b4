package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
)

// Regions assigns machines to geographic regions and specifies the round-trip times between the
// regions. A message between two regions takes half of their round-trip time plus Network.Latency.
type Regions struct {
	// Servers lists the regions of S1, S2, ... in order. If there are more servers than entries,
	// the list wraps around.
	Servers []string
	// Clients lists the regions of C1, C2, ... in order, and wraps around like Servers. If empty,
	// it defaults to Servers, so that C1 is in the same region as S1.
	Clients []string
	// RoundTrips must contain one entry for each pair of regions in use. The round-trip time within
	// a region is zero unless an entry specifies it.
	RoundTrips []RoundTrip
}

// RoundTrip specifies the round-trip time between two regions.
type RoundTrip struct {
	A, B string // region names, in either order
	Time time.Duration
}

func (r RoundTrip) joins(a, b string) bool {
	forward := r.A == a && r.B == b
	backward := r.A == b && r.B == a
	return forward || backward
}

func (r Regions) validate() error {
	for i, trip := range r.RoundTrips {
		if trip.Time < 0 {
			return fmt.Errorf("round trip between %s and %s: %v is negative", trip.A, trip.B, trip.Time)
		}
		for _, earlier := range r.RoundTrips[:i] {
			if earlier.joins(trip.A, trip.B) {
				return fmt.Errorf("round trip between %s and %s: specified twice", trip.A, trip.B)
			}
		}
	}
	needsServers := len(r.Clients) > 0 || len(r.RoundTrips) > 0
	if needsServers && len(r.Servers) == 0 {
		return fmt.Errorf("servers: missing")
	}
	names := append(append([]string(nil), r.Servers...), r.Clients...)
	for _, a := range names {
		for _, b := range names {
			if _, known := r.roundTrip(a, b); !known {
				return fmt.Errorf("missing round-trip time between %s and %s", a, b)
			}
		}
	}
	return nil
}

func (r Regions) roundTrip(a, b string) (time.Duration, bool) {
	for _, trip := range r.RoundTrips {
		if trip.joins(a, b) {
			return trip.Time, true
		}
	}
	return 0, a == b
}

// of returns the region of a machine.
func (r Regions) of(id node.ID) string {
	names, number := r.Servers, int(id)-1
	if id >= firstClient {
		number = int(id) - firstClient
		if len(r.Clients) > 0 {
			names = r.Clients
		}
	}
	return names[number%len(names)]
}

// Latency returns the one-way latency between the regions of two machines.
func (r Regions) Latency(from, to node.ID) time.Duration {
	if len(r.Servers) == 0 {
		return 0
	}
	trip, _ := r.roundTrip(r.of(from), r.of(to))
	return trip / 2
}

// region returns the name of the region that a single-element target refers to. The "region:"
// prefix may be omitted only for upper-case names, because otherwise every misspelt role would be a
// valid target.
func (t Target) region() (name string, ok bool) {
	name, hasPrefix := strings.CutPrefix(string(t), "region:")
	if hasPrefix {
		return name, name != ""
	}
	isCapitals := !strings.ContainsFunc(name, func(r rune) bool { return r < 'A' || r > 'Z' })
	// without the prefix, a single letter after O is not a region, because fifteen servers need at
	// most the regions A to O
	isStrayLetter := len(name) == 1 && name > "O"
	return name, name != "" && isCapitals && !isStrayLetter
}

// Locate returns a copy of f in which each region in a target is replaced by the machines in that
// region, given the numbers of servers and clients in the world. A region expands to its servers
// and, for network faults, to its clients as well. A region that contains no such machines is left
// unchanged, so that [Schedule.ValidateFor] rejects it. If a partition names a region and leaves
// Other empty, it isolates the region from all other machines, including clients.
func (r Regions) Locate(f Fault, servers, clients int) Fault {
	if len(r.Servers) == 0 || f == nil {
		return f
	}
	switch cut := valueOf(f).(type) {
	case Partition:
		f = cut.isolatingRegions()
	case Flapping:
		cut.Partition = cut.isolatingRegions()
		f = cut
	}
	machines := machinesFor(f, servers, clients)
	return editCopy(f, func(fields reflect.Value) {
		for _, field := range fieldsOf(fields.Type()) {
			if target, ok := field.of(f).(Target); ok {
				fields.FieldByIndex(field.index).SetString(r.expand(target, machines))
			}
		}
	})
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
