package maelstrom

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/userfile"
	"quorumlab/node"
	"quorumlab/sim"
)

// nemeses maps each --nemesis value to a function that generates a random fault for a cluster of n
// nodes.
var nemeses = map[string]func(r *rand.Rand, during sim.Span, n int) sim.Fault{
	"partition": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Partition{Span: during, Side: randomNodes(r, n, 1, n/3, n/2)}
	},
	"kill": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Crash{Span: during, Target: randomNodes(r, n, 1, (n-1)/2, n/2+1, n)}
	},
	"pause": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Pause{Span: during, Target: randomNodes(r, n, 1, (n-1)/2, n/2+1, n)}
	},
	// The remaining nemeses do not exist in Maelstrom.
	"one-way": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Partition{Span: during, Side: randomNodes(r, n, 1, n/2, n-1), Direction: sim.Outward}
	},
	"bridge": func(_ *rand.Rand, during sim.Span, _ int) sim.Fault { return sim.Shape{Span: during, Name: sim.Bridge} },
	"flapping": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Flapping{Partition: sim.Partition{Span: during, Side: randomNodes(r, n, 1, n/2)}, Period: sim.Duration(200 * time.Millisecond)}
	},
	"loss": func(_ *rand.Rand, during sim.Span, _ int) sim.Fault { return sim.Disturbance{Span: during, Loss: 0.2} },
	"duplicate": func(_ *rand.Rand, during sim.Span, _ int) sim.Fault {
		return sim.Echo{Span: during, Probability: 0.2, Delay: sim.Uniform(0, time.Second)}
	},
	"reorder": func(_ *rand.Rand, during sim.Span, _ int) sim.Fault {
		return sim.SlowNetwork{Span: during, Latency: sim.Exponential(200 * time.Millisecond)}
	},
	"clog": func(r *rand.Rand, during sim.Span, n int) sim.Fault {
		return sim.Clog{Span: during, From: randomNodes(r, n, 1, n/2), To: sim.All}
	},
}

// randomFault generates one fault for the named nemesis. As in Jepsen, one in four partitions is a
// majorities ring.
func randomFault(nemesis string, r *rand.Rand, during sim.Span, n int) sim.Schedule {
	if nemesis == "partition" && n >= 3 && r.IntN(4) == 0 {
		return majoritiesRing(r, during, n)
	}
	return sim.Schedule{nemeses[nemesis](r, during, n)}
}

// majoritiesRing returns a partition in which each node sees a different majority. The simulator's
// ring shape would not cut any links in a three-node cluster, so in that case we follow Jepsen and
// let each node hear only one of the other two.
func majoritiesRing(r *rand.Rand, during sim.Span, n int) (cuts sim.Schedule) {
	if n > 3 {
		return sim.Schedule{sim.Shape{Span: during, Name: sim.MajoritiesRing}}
	}
	order := r.Perm(3)
	for i := range order {
		from, to := node.ID(order[i]+1), node.ID(order[(i+1)%3]+1)
		cuts = append(cuts, sim.Partition{Span: during, Side: sim.Machine(from), Other: sim.Machine(to), Direction: sim.Outward})
	}
	return cuts
}

// randomNodes picks one of the sizes at random, and returns a random subset of that size from the n
// nodes. The subset always contains at least one node.
func randomNodes(r *rand.Rand, n int, sizes ...int) sim.Target {
	var chosen []node.ID
	for _, i := range r.Perm(n)[:max(sizes[r.IntN(len(sizes))], 1)] {
		chosen = append(chosen, node.ID(i+1))
	}
	slices.Sort(chosen)
	return sim.Machines(chosen...)
}

// faults generates the fault schedule for a run. As in Jepsen, each nemesis alternately starts and
// ends a fault at random intervals. Unlike in Jepsen, even a short run includes a fault.
func (o *Options) faults(r *rand.Rand, nodes int) (all sim.Schedule) {
	interval, limit := seconds(o.NemesisInterval), seconds(o.TimeLimit)
	upTo := func(limit time.Duration) time.Duration {
		return r.N(limit).Truncate(time.Millisecond) + time.Millisecond
	}
	for _, name := range o.Nemesis {
		for start := firstCall + upTo(min(2*interval, limit/2)); start < limit; {
			end := min(start+upTo(2*interval), limit)
			all = append(all, randomFault(name, r, sim.Between(o.delay+start, o.delay+end), nodes)...)
			start = end + upTo(2*interval)
		}
	}
	slices.SortStableFunc(all, func(a, b sim.Fault) int {
		startA, _ := a.Window()
		startB, _ := b.Window()
		return cmp.Compare(startA, startB)
	})
	return all
}

// readSchedule reads and validates the file named by --schedule.
func (o *Options) readSchedule() (sim.Schedule, error) {
	file, err := os.Open(o.Schedule)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	const maxBytes = 16 << 20 // the same limit as in package sim
	content, err := userfile.ReadAll(file, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Schedule, err)
	}
	schedule, err := sim.ReadSchedule(strings.NewReader(o.withServerNames(string(content))))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Schedule, err)
	}
	if err := validateFaults(schedule, len(o.Nodes), seconds(o.TimeLimit)); err != nil {
		return nil, errors.New(hosts.Names(o.Nodes).Replace(err.Error()))
	}
	return schedule, nil
}

// validateFaults returns an error for any fault that would silently have no effect on Maelstrom
// nodes.
func validateFaults(schedule sim.Schedule, nodes int, limit time.Duration) error {
	for _, f := range schedule {
		traits := sim.TraitsOf(f)
		if start, _ := f.Window(); start > limit {
			return fmt.Errorf("%q starts after the time limit; increase --time-limit", f)
		} else if traits.Affects == sim.PartDisk || traits.Affects == sim.PartClock || traits.Successor != "" || traits.Members != "" || traits.Does != "" {
			return fmt.Errorf("%q is not supported for Maelstrom nodes; use network faults, crash or pause", f)
		}
	}
	return cmp.Or(schedule.ValidateFor(nodes, 0), schedule.ValidateLimits(limit))
}
