package programs

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// randomized says which parts of a cluster are drawn from the seed. Bugs need different conditions, such as busy
// clients, a slow disk or values that span pages, so no single setting finds them all.
type randomized struct{ faults, clients, world, keys, values bool }

// toRandomize returns what a cluster leaves open. A cluster with its own Faults gets constant defaults.
func (c Cluster) toRandomize() randomized {
	if c.Faults != nil || c.EveryCrashPoint {
		return randomized{}
	}
	keys := c.Workload.Client == nil
	return randomized{
		faults: true, clients: c.Clients == nil, world: reflect.ValueOf(c.World).IsZero(), keys: keys && c.Step == nil,
		values: c.ValueSize == 0 && (keys || slices.Contains([]string{"register", "queue", "log"}, c.Workload.Name)),
	}
}

// Each part has its own random numbers. Package lab uses stream 0 for the faults.
const (
	faultStream = iota
	loadStream
	valueStream
	switchStream
)

// switches returns how goroutines are interrupted in the run of a seed. The other seeds keep the order
// that is most common on a real machine, in which a goroutine runs until it waits.
func (c Cluster) switches(seed uint64) lab.Switches {
	by := map[uint64]string{3: "random", 4: "pct", 5: "random"}[seed%8]
	if by == "" || c.NoSwitches || c.EveryCrashPoint {
		return lab.Switches{}
	}
	return lab.Switches{By: by, Every: pick(rand.New(rand.NewPCG(seed, switchStream)), 4, 16, 64, 256)}
}

// varied returns the scenario with the parts that are drawn.
func (c Cluster) varied(s lab.Scenario) lab.Scenario {
	if !c.randomized.faults {
		return s
	}
	base := s
	s.Vary = func(seed uint64) lab.Scenario {
		s, r := base, rand.New(rand.NewPCG(seed, loadStream))
		const ms = time.Millisecond
		clients, think := pick(r, 2, 2, 3, 4), pick(r, 10*ms, 30*ms, 100*ms, 100*ms, 300*ms)
		latency, sync, keys := pick(r, ms/5, ms, ms, 5*ms), pick(r, ms/5, ms, 5*ms, 10*ms), pick(r, 2, 3, 3, 20)
		if c.randomized.clients {
			s.Clients = slices.Repeat([]lab.Load{{Sessions: 1, Think: think * time.Duration(clients*min(c.Servers, 2)) / 2}}, clients)
		}
		if c.randomized.world {
			s.World = sim.Config{Network: sim.Network{Latency: sim.LogNormal(latency, 0.3)}, Disk: sim.DiskTiming{Sync: sim.LogNormal(sync, 0.5)}}
		}
		if c.randomized.keys {
			s.Workload = adapted(lab.KeyValueWorkload(keys, false))
		}
		generate := Faults
		if groups := c.replicas(); len(groups) > 0 && c.Check == nil && r.IntN(5) == 0 { // a final check may need all
			replicas := pick(r, groups...)
			generate = func(r *rand.Rand, _ int) sim.Schedule { return lostServers(r, replicas) }
		}
		faults := c.layout.withUpgrades(generate)(rand.New(rand.NewPCG(seed, faultStream)), c.Servers)
		s.Duration = max(s.Duration, lastChange(faults)+c.Settle+2*time.Second)
		return s.WithFaults(faults)
	}
	return s
}

// replicas returns the groups of at least three servers that run the same program. Commands with the same
// package belong together, whatever their names and arguments are.
func (c Cluster) replicas() (groups [][]node.ID) {
	indexes := make(map[string]int) // in groups
	for _, id := range firstServers(c.Servers) {
		program := c.version(id, 0).pkg
		if s := c.layout.at(id); program == "" && s != nil {
			program = "function " + s.Program
		}
		if _, known := indexes[program]; !known {
			indexes[program] = len(groups)
			groups = append(groups, nil)
		}
		groups[indexes[program]] = append(groups[indexes[program]], id)
	}
	return slices.DeleteFunc(groups, func(ids []node.ID) bool { return len(ids) < 3 })
}

// lastChange returns when the last fault begins or ends.
func lastChange(faults sim.Schedule) (last time.Duration) {
	for _, f := range faults {
		start, end := f.Window()
		last = max(last, start, end)
	}
	return last
}
