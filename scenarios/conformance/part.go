package conformance

import (
	"math/rand/v2"
	"time"

	"quorumlab/lab"

	"quorumlab/sim"
)

// Part is a graded test of a single requirement.
type Part struct {
	Name     string
	Asks     string // one-sentence description of the requirement
	Points   int
	Seeds    int // number of runs, all of which must pass
	Scenario lab.Scenario
	// check, if non-nil, is called instead of lab.Run to test each seed.
	check func(s lab.Scenario, p lab.Protocol, seed uint64) error
	// limitedAsks is an alternative to the description in Asks, for protocols that do not tolerate
	// all servers being down at the same time.
	limitedAsks string
}

// Parts returns all the parts of the test suite, easiest first. Their points add up to 100.
func Parts() []Part {
	return []Part{
		{Name: "one-server", Points: 5, Seeds: 3,
			Asks:     "A single server responds correctly to one client.",
			Scenario: faultFree(1, oneClient)},
		{Name: "three-servers", Points: 10, Seeds: 5,
			Asks:     "Three servers start up unaided and serve a client.",
			Scenario: faultFree(3, oneClient)},
		{Name: "many-clients", Points: 5, Seeds: 5,
			Asks:     "With eight concurrent clients, all servers apply commands in the same order.",
			Scenario: faultFree(5, repeat(oneClient, 8))},
		{Name: "same-run", Points: 5, Seeds: 3,
			Asks:     "Runs are deterministic: get the time and random numbers from node.Env, and do not depend on map order.",
			Scenario: shuffled(withFaults(faultFree(3, repeat(oneClient, 4)), crash(sim.Leader, 2, 3))),
			check: func(s lab.Scenario, p lab.Protocol, seed uint64) error {
				return lab.Prove(s, p, seed)
			}},
		{Name: "messages-untouched", Points: 5, Seeds: 3,
			Asks:     "Messages are not modified after they are sent.",
			Scenario: strict(faultFree(3, repeat(oneClient, 4)))},
		{Name: "bad-network", Points: 10, Seeds: 10,
			Asks:     "Each command is applied exactly once, even if messages are lost, delayed or duplicated.",
			Scenario: withCounter(withFaults(faultFree(3, repeat(oneClient, 4)), badNetwork))},
		{Name: "follower-crash", Points: 5, Seeds: 5,
			Asks:     "The service stays available while a follower is down.",
			Scenario: alwaysAvailable(withFaults(faultFree(3, repeat(oneClient, 4)), crash(sim.Follower, 4, 6), crash(sim.Follower, 7, 9)))},
		{Name: "leader-crash", Points: 10, Seeds: 10,
			Asks:     "When the leader crashes, another server takes over, and no acknowledged command is lost.",
			Scenario: withCounter(withFaults(faultFree(5, repeat(oneClient, 4)), crash(sim.Leader, 2, 4), crash(sim.Leader, 5, 7)))},
		{Name: "power-cut", Points: 10, Seeds: 10,
			Asks:        "No acknowledged command is lost when all servers crash simultaneously.",
			limitedAsks: "No acknowledged command is lost when as many servers crash as the protocol tolerates.",
			Scenario:    withCounter(withFaults(faultFree(3, repeat(oneClient, 8)), crash(sim.All, 2, 2.5), crash(sim.All, 4, 4.5), crash(sim.All, 6, 6.5)))},
		{Name: "minority", Points: 10, Seeds: 10,
			Asks:     "A leader that is partitioned from the majority serves no requests, not even reads.",
			Scenario: withFaults(faultFree(5, repeat(oneClient, 6)), partitionLeader(2, 4), partitionLeader(5, 7))},
		{Name: "shapes", Points: 5, Seeds: 10,
			Asks:     "The service is safe under every kind of partition, and recovers when the partition heals.",
			Scenario: withDuration(20*time.Second, withFaults(faultFree(5, repeat(oneClient, 4)), shapes))},
		{Name: "pauses-and-clocks", Points: 5, Seeds: 10,
			Asks:     "Process pauses and clock errors may cause delays, but never incorrect results.",
			Scenario: withFaults(faultFree(5, repeat(oneClient, 4)), pausesAndClocks)},
		{Name: "swarm", Points: 15, Seeds: 60,
			Asks:     "The service is correct under a different random mix of faults in each run.",
			Scenario: swarm()},
	}
}

// oneClient is a single closed-loop client, which waits for each response before it sends the next
// request.
var oneClient = []lab.Load{{Sessions: 1, Think: 5 * time.Millisecond}}

func repeat(clients []lab.Load, n int) []lab.Load {
	var all []lab.Load
	for range n {
		all = append(all, clients...)
	}
	return all
}

// faultFree returns the base scenario, without faults, on which every conformance test builds
// except the one that uses random faults.
func faultFree(servers int, clients []lab.Load) lab.Scenario {
	return lab.Scenario{
		Name:    "conformance",
		Servers: servers,
		World: sim.Config{
			Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
			Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.5)},
		},
		Workload: lab.KeyValueWorkload(3, true),
		Clients:  clients,
		Faults:   func(*rand.Rand, int) sim.Schedule { return nil },
		Duration: 6 * time.Second,
		Bites:    func(*lab.Result) error { return nil },
	}
}

// withCounter switches s to the counter workload, in which a lost or duplicated command makes every
// later response wrong.
func withCounter(s lab.Scenario) lab.Scenario {
	s.Workload = lab.CounterWorkload()
	return s
}

func strict(s lab.Scenario) lab.Scenario {
	s.World.Strict = true
	return s
}

func shuffled(s lab.Scenario) lab.Scenario {
	s.World.ShuffleTies = true
	return s
}

// fault generates a random fault schedule of a particular kind.
type fault func(r *rand.Rand) sim.Schedule

// withFaults adds faults to s and extends the run to leave time for recovery.
func withFaults(s lab.Scenario, faults ...fault) lab.Scenario {
	s.Faults = func(r *rand.Rand, _ int) sim.Schedule {
		var schedule sim.Schedule
		for _, f := range faults {
			schedule = append(schedule, f(r)...)
		}
		return schedule
	}
	s.Duration = 13 * time.Second
	return s
}

// alwaysAvailable requires every operation to complete, even during faults, once the cluster has
// had time to elect its first leader.
func alwaysAvailable(s lab.Scenario) lab.Scenario {
	s.Due = lab.DefaultSettle
	return s
}

func withDuration(d time.Duration, s lab.Scenario) lab.Scenario {
	s.Duration = d
	return s
}

// span returns the interval between from and to, in seconds, shifted later by a random offset of up
// to 300 ms. The offset makes the fault hit a different phase of the protocol for each seed.
func span(r *rand.Rand, from, to float64) sim.Span {
	shift := r.N(300 * time.Millisecond)
	second := func(s float64) time.Duration { return time.Duration(s*float64(time.Second)) + shift }
	return sim.Between(second(from), second(to))
}

func crash(target sim.Target, from, to float64) fault {
	return func(r *rand.Rand) sim.Schedule {
		return sim.Schedule{sim.Crash{Span: span(r, from, to), Target: target}}
	}
}

func partitionLeader(from, to float64) fault {
	return func(r *rand.Rand) sim.Schedule {
		return sim.Schedule{sim.Partition{Span: span(r, from, to), Side: sim.LeaderMinority}}
	}
}

func badNetwork(r *rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Disturbance{Span: span(r, 1, 8), Loss: 0.1, Duplication: 0.2, Reordering: 0.2}}
}

// shapes returns a schedule that applies each partition topology in turn, in random order.
func shapes(r *rand.Rand) sim.Schedule {
	names := []sim.ShapeName{
		sim.Halves, sim.RandomHalves, sim.IsolateOne, sim.IsolateLeader, sim.MinorityThird, sim.Bridge,
		sim.MajoritiesRing, sim.OneWay, sim.PartialPairs, sim.QuorumLoss, sim.Chained,
	}
	var schedule sim.Schedule
	for i, at := range r.Perm(len(names)) {
		schedule = append(schedule, sim.Shape{Span: span(r, 1+1.3*float64(at), 2+1.3*float64(at)), Name: names[i]})
	}
	return schedule
}

func pausesAndClocks(r *rand.Rand) sim.Schedule {
	return sim.Schedule{
		sim.Pause{Span: span(r, 2, 3), Target: sim.Leader},
		sim.ClockDrift{Span: span(r, 1, 7), Target: sim.AnyOne, Rate: 1},
		sim.ClockJump{Instant: sim.Instant{At: span(r, 4, 4).Start}, Target: sim.Leader, By: sim.Duration(time.Second)},
		sim.ClockJump{Instant: sim.Instant{At: span(r, 5, 5).Start}, Target: sim.AnyOne, By: sim.Duration(-time.Second)},
		sim.Pause{Span: span(r, 6, 7), Target: sim.Minority},
	}
}

// swarm returns the scenario in which each seed chooses a random configuration and faults,
// restricted to the key-value workload. Read optimisations are disabled, because implementations
// are not required to support them.
func swarm() lab.Scenario {
	s, err := lab.SwarmScenario(map[string]string{"reads": "log", "counter": "false"})
	if err != nil {
		panic(err) // unreachable: both swarm fields exist
	}
	return s
}
