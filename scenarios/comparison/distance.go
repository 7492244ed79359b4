package comparison

import (
	"slices"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
	"quorumlab/sim"
)

// The effect of the distance between servers.
var distance = Aspect{
	Name:  "distance",
	Title: "Distance between servers, up to a wide-area network",
	Setup: "Five servers in five regions, with the same round-trip time (RTT) between all of them. The last case uses the round trips between five regions of a public cloud. " +
		"One client writes next to each server. Timeouts don't change: a server that hears nothing for 150 to 300 ms becomes a candidate.",
	Cases: []string{"RTT 2 ms", "RTT 20 ms", "RTT 50 ms", "RTT 100 ms", "RTT 200 ms", "RTT 400 ms", "five regions"},
	Metrics: []Metric{
		{Name: "latency beside the leader", Unit: "ms", Label: "latency next to the leader"}, {Name: "latency of all", Unit: "ms", Label: "median latency"},
		{Name: "round trips of the best", Label: "round trips next to the leader"}, {Name: "round trip to a majority", Unit: "ms"},
		{Name: "first call for election", Unit: "ms", Label: "first candidate"}, {Name: "first answer", Unit: "ms"}, {Name: "leaders elected"}, {Name: "answered", Unit: "% of clients", Label: "clients with answers"},
	},
	Trials:  8,
	measure: measureDistance,
	where: func(which string) string {
		if rtt, ok := strings.CutPrefix(which, "RTT "); ok {
			return "With a " + rtt + " round trip, "
		}
		return "Across " + which + ", "
	},
	choices: []choice{{
		when: "servers are far apart", what: "clients served at 400 ms",
		which: "RTT 400 ms", effect: claim{metric: "answered", text: "{P} serves more clients"},
		reasons: []claim{{metric: "leaders elected", text: "only {P} servers learn to wait longer for votes"}},
	}},
	explain: explainDistance,
	draw:    drawDistance,
}

// cloud has the round trips between Virginia, California, Oregon, Ireland and Japan.
var cloud = []sim.RoundTrip{
	{A: "VA", B: "CA", Time: 86 * time.Millisecond}, {A: "VA", B: "OR", Time: 65 * time.Millisecond},
	{A: "VA", B: "IR", Time: 80 * time.Millisecond}, {A: "VA", B: "JP", Time: 156 * time.Millisecond},
	{A: "CA", B: "OR", Time: 28 * time.Millisecond}, {A: "CA", B: "IR", Time: 154 * time.Millisecond},
	{A: "CA", B: "JP", Time: 131 * time.Millisecond}, {A: "OR", B: "IR", Time: 137 * time.Millisecond},
	{A: "OR", B: "JP", Time: 115 * time.Millisecond}, {A: "IR", B: "JP", Time: 218 * time.Millisecond},
}

// equidistantRegions places five regions at equal distances.
func equidistantRegions(trip time.Duration) (trips []sim.RoundTrip) {
	for _, t := range cloud {
		t.Time = trip
		trips = append(trips, t)
	}
	return trips
}

// measureDistance measures from the start of the run, to include the first election.
func measureDistance(p lab.Protocol, which string, seed uint64) (numbers, error) {
	trips, trip := cloud, 0.0
	if values, _ := caseNumbers([]string{which}, "RTT "); len(values) == 1 {
		trip = values[0]
		trips = equidistantRegions(time.Duration(trip) * time.Millisecond)
	}
	world := dataCentre()
	world.Network = sim.Network{
		Latency: sim.LogNormal(100*time.Microsecond, 0.3),
		Regions: sim.Regions{Servers: []string{"VA", "CA", "OR", "IR", "JP"}, RoundTrips: trips},
	}
	watch := &elections{servers: 5}
	b := bench{servers: 5, world: world, warm: 0, span: 10 * time.Second, prepare: watch.observe}
	for range 5 {
		b.clients = append(b.clients, lab.Load{Sessions: 1, Think: 50 * time.Millisecond})
	}
	o, err := b.run(p, seed)
	if err != nil {
		return nil, err
	}
	measured := numbers{"leaders elected": float64(len(o.Leaders))}
	if len(watch.sent) > 0 {
		measured["first call for election"] = milliseconds(watch.sent[0].at)
	}
	if n := len(o.Leaders); n > 0 {
		measured["round trip to a majority"] = toMajority(world.Network.Regions, int(o.Leaders[n-1].Leader))
	}
	late := latenciesOf(o, 3*time.Second)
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
		measured["first answer"] = milliseconds(firstAnswer(o, 0))
	}
	return measured, nil
}

// toMajority returns the leader's round trip to the second nearest of the other servers, in
// milliseconds. With the leader, they are a majority of five.
func toMajority(r sim.Regions, leader int) float64 {
	var trips []float64
	for _, t := range r.RoundTrips {
		if region := r.Servers[leader-1]; t.A == region || t.B == region {
			trips = append(trips, milliseconds(t.Time))
		}
	}
	slices.Sort(trips)
	return trips[1]
}

func explainDistance(t *Table) (all []string) {
	reasons := []claim{
		{metric: "first call for election", text: "{P}'s first candidate appears later"},
		{metric: "leaders elected", text: "{P} elects more leaders"},
	}
	for _, which := range t.Aspect.Cases {
		for i, name := range t.Protocols {
			if t.Mean(which, "answered", i) == 0 && t.Mean(which, "answered", 1-i) > 0 {
				all = append(all, sentence(t.Aspect.where(which)+"no "+name+" client gets an answer"))
			}
		}
		first := t.compare(which, claim{metric: "first answer", text: "{P}'s first answer takes {longer}"}, reasons...)
		if len(first) > 1 {
			reasons = nil // once is enough
		}
		all = append(all, first...)
		all = append(all, t.compare(which, claim{metric: "latency beside the leader", text: "{P}'s latency next to the leader is {higher}"},
			claim{metric: "round trip to a majority", text: "{P}'s leader is further away from a majority"},
			claim{metric: "round trips of the best", text: "{P} needs more round trips"})...)
	}
	return all
}

func drawDistance(t *Table) []Picture {
	x := plots.Axis{Label: "round trip between servers (ms)", Log: true, Min: 1, Max: 1000}
	return []Picture{{"compare-distance", plots.Charts("Distance between servers (no point: no client got an answer)",
		t.chartByCase(x, plots.Axis{Label: "latency next to the leader (ms)", Log: true}, "RTT ", "latency beside the leader"),
		t.chartByCase(x, plots.Axis{Label: "first answer (ms)", Log: true}, "RTT ", "first answer"),
		t.chartByCase(x, plots.Axis{Label: "leaders elected"}, "RTT ", "leaders elected"))}}
}
