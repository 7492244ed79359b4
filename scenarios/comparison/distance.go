package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/simulation/cloud"
	"quorumlab/internal/text/digits"
	"quorumlab/lab"
	"quorumlab/plots"
	"quorumlab/sim"
)

// distance measures how the round-trip time between servers affects latency and elections.
var distance = Aspect{
	Name:  "distance",
	Title: "Distance between servers, up to a wide-area network",
	Setup: "Five servers in five regions, with the same round-trip time (RTT) between every pair. The last case uses the round-trip times between five regions of a public cloud. " +
		"The election timeout is 150 to 300 ms, and backs off by up to a factor of eight after failed attempts. " +
		"Each region has one client, which starts writing as soon as there is a candidate.",
	Cases: []string{"RTT 2 ms", "RTT 20 ms", "RTT 50 ms", "RTT 100 ms", "RTT 200 ms", "RTT 400 ms", cloudCase},
	Metrics: []Metric{
		{Name: "latency beside the leader", Unit: "ms", Label: "latency in the leader's region"}, {Name: "latency of all", Unit: "ms", Label: "median latency"},
		{Name: "round trips of the best", Label: "round trips in the leader's region"}, {Name: "round trip to a majority", Unit: "ms"},
		{Name: "first call for election", Unit: "ms", Label: "first candidate"}, {Name: "first answer", Unit: "ms", Label: "time to first response"}, {Name: "leaders elected"}, {Name: "answered", Unit: "% of clients", Label: "clients served"},
	},
	Trials:  100,
	brief:   "5 servers in 5 regions, one client per region. The first response includes the first election.",
	measure: measureDistance,
	where: func(which string) string {
		if trip, err := distanceCases.find(which); err == nil {
			return fmt.Sprintf("with a %g ms round trip", trip)
		}
		return "across " + which
	},
	noun:        "distances",
	results:     []result{{metric: "latency of all"}, {metric: "first answer", dependsOnElections: true}, {metric: "answered", high: true}},
	typical:     "RTT 100 ms",
	experiments: []experiment{{splitVotes, "first answer", []string{"RTT 100 ms", "RTT 200 ms"}}},
	draw:        drawDistance,
}

// equidistantRegions returns a round-trip table in which all five regions are the same distance
// apart.
func equidistantRegions(trip time.Duration) (trips []sim.RoundTrip) {
	for _, t := range cloud.RoundTrips() {
		t.Time = trip
		trips = append(trips, t)
	}
	return trips
}

const (
	distanceCases numberedCases = "RTT %g ms"
	cloudCase     string        = "five regions"
)

// roundTripsOf returns the round-trip times between the regions in the given case. If they are all
// equal, it also returns their common value in milliseconds.
func roundTripsOf(which string) (trips []sim.RoundTrip, each float64, err error) {
	if which == cloudCase {
		return cloud.RoundTrips(), 0, nil
	}
	each, err = distanceCases.find(which)
	return equidistantRegions(time.Duration(each * float64(time.Millisecond))), each, err
}

// measureDistance runs one trial of the distance comparison. There is no warm-up, so that the
// measurement includes the first election.
func measureDistance(p lab.Protocol, at trial) (numbers, error) {
	const maxDuration = 30 * time.Second
	trips, trip, err := roundTripsOf(at.which)
	if err != nil {
		return nil, err
	}
	world := dataCentre()
	world.Network = sim.Network{
		Latency: sim.LogNormal(100*time.Microsecond, 0.3),
		Regions: sim.Regions{Servers: cloud.Regions(), RoundTrips: trips},
	}
	watch := &elections{servers: 5, until: maxDuration, keepsSent: true}
	b := bench{servers: 5, world: world, warm: 0, span: maxDuration, prepare: watch.observe}
	b.done = func(responses int) bool { return responses >= 200 }
	// Start the clients only once there is a candidate, because in some protocols an earlier
	// request would trigger the election.
	b.start = func(_ *sim.World, clients func()) {
		watch.onCandidate = func(first sending) {
			clients()
			if at.without == splitVotes {
				watch.silenceCompetitors(first)
			}
		}
	}
	for range 5 {
		b.clients = append(b.clients, lab.Load{Sessions: 1, Think: 50 * time.Millisecond})
	}
	o, err := b.run(p, at)
	if err != nil {
		return nil, err
	}
	measured := numbers{"leaders elected": float64(len(o.Result.Leaders))}
	if len(watch.sent) > 0 {
		measured["first call for election"] = digits.Milliseconds(watch.sent[0].at)
	}
	if n := len(o.Result.Leaders); n > 0 {
		measured["round trip to a majority"] = toMajority(world.Network.Regions, int(o.Result.Leaders[n-1].Leader))
	}
	late := latenciesOf(o, firstResponse(o, 0)) // exclude operations that waited for the election
	best := -1.0
	served := 0
	for client := 1; client <= 5; client++ {
		if len(late[client]) == 0 {
			continue
		}
		served++
		if m := quantile(late[client], 0.5); best < 0 || m < best {
			best = m
		}
	}
	measured["answered"] = 100 * float64(served) / 5
	if served > 0 {
		measured["latency beside the leader"], measured["latency of all"] = best, quantile(late[0], 0.5)
		if trip > 0 {
			measured["round trips of the best"] = best / trip
		}
	}
	if len(o.latencies) > 0 {
		measured["first answer"] = digits.Milliseconds(firstResponse(o, 0))
	}
	return measured, nil
}

// toMajority returns the round-trip time, in milliseconds, from the leader to its second-nearest
// peer. The leader and its two nearest peers form a majority of the five servers.
func toMajority(r sim.Regions, leader int) float64 {
	var trips []float64
	for _, t := range r.RoundTrips {
		if region := r.Servers[leader-1]; t.A == region || t.B == region {
			trips = append(trips, digits.Milliseconds(t.Time))
		}
	}
	slices.Sort(trips)
	return trips[1]
}

func drawDistance(t *Table) []Picture {
	x := plots.Axis{Label: "round-trip time (ms)", Log: true}
	_, cases := distanceCases.among(t.Aspect.Cases)
	subtitle := cmp.Or(t.confirmedDifference("first answer", cases), t.equivalence(t.Aspect.typical, "latency of all"))
	return []Picture{t.slide("compare-distance", "Latency and time to first response, by round-trip time", subtitle,
		t.chartByNumber(x, plots.Axis{Label: "median latency (ms)", Log: true}, distanceCases, "latency of all"),
		t.chartByNumber(x, plots.Axis{Label: "time to first response (ms)", Log: true}, distanceCases, "first answer"))}
}
