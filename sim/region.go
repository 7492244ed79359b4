package sim

import (
	"fmt"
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

func (r RoundTrip) joins(a, b string) bool { return r.A == a && r.B == b || r.A == b && r.B == a }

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
	if len(r.Servers) == 0 && (len(r.Clients) > 0 || len(r.RoundTrips) > 0) {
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

// distance returns the one-way latency between the regions of two machines, in nanoseconds.
func (r Regions) distance(from, to node.ID) int64 {
	if len(r.Servers) == 0 {
		return 0
	}
	trip, _ := r.roundTrip(r.of(from), r.of(to))
	return int64(trip / 2)
}
