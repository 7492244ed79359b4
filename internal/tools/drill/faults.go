package drill

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/drill/machine"
	"quorumlab/node"
	"quorumlab/sim"
)

// kind describes a kind of fault that can be injected into real servers.
type kind struct {
	name, noun, verb string
	begin, end       machine.Order
	// slot is the nominal time allotted to one fault of this kind. A pause or partition must last
	// long enough for the other servers to detect it.
	slot time.Duration
	// fault returns the equivalent simulator fault, for use in a fault schedule.
	fault func(sim.Span, sim.Target) sim.Fault
}

var (
	kill = &kind{"kill", "kill", "killed", machine.Kill, machine.Start, 4 * time.Second,
		func(s sim.Span, t sim.Target) sim.Fault { return sim.CrashPoint{Span: s, Target: t, By: sim.ByKill} }}
	pause = &kind{"pause", "pause", "paused", machine.Pause, machine.Resume, 14 * time.Second,
		func(s sim.Span, t sim.Target) sim.Fault { return sim.Pause{Span: s, Target: t} }}
	partition = &kind{"partition", "isolation", "isolated", machine.Cut, machine.Cut, 14 * time.Second,
		func(s sim.Span, t sim.Target) sim.Fault { return sim.Partition{Span: s, Side: t} }}
	power = &kind{"power", "power failure", "cut power to", machine.CutPower, machine.Start, 4 * time.Second,
		func(s sim.Span, t sim.Target) sim.Fault { return sim.Crash{Span: s, Target: t} }}

	kinds = []*kind{kill, pause, partition, power}
)

// Faults returns the names of all the fault kinds.
func Faults() (all []string) {
	for _, k := range kinds {
		all = append(all, k.name)
	}
	return all
}

// step is one planned fault: its kind, the servers that it affects, and its start and end times
// within the fault schedule.
type step struct {
	*kind
	start, end time.Duration
	servers    []node.ID
}

func (s step) target() sim.Target { return sim.Machines(s.servers...) }

// kindsNamed returns the named fault kinds, or all applicable kinds if chosen is nil. The order is
// fixed, so that the schedule depends on the seed but not on the order of the names.
func kindsNamed(chosen []string, servers int) ([]*kind, error) {
	for _, name := range chosen {
		if !slices.Contains(Faults(), name) {
			return nil, fmt.Errorf("--faults: unknown fault %q; %s", name, names.Suggest(name, Faults()))
		}
		if name == partition.name && servers == 1 {
			return nil, errors.New("--faults: partition requires more than one server")
		}
	}
	return slices.DeleteFunc(slices.Clone(kinds), func(k *kind) bool {
		return chosen != nil && !slices.Contains(chosen, k.name) || k == partition && servers == 1
	}), nil
}

// generateSchedule returns a random fault schedule made up of rounds, each containing one fault of
// every chosen kind. The first power failure affects all servers, because replication would mask
// data loss on a single server. If there are no power failures, the first kill affects all servers
// instead.
func generateSchedule(chosen []*kind, servers int, length time.Duration, random *rand.Rand) (schedule sim.Schedule) {
	var round, at time.Duration
	for _, k := range chosen {
		round += k.slot
	}
	rounds := max(1, (length+round/2)/round)
	for r := range rounds {
		for _, i := range random.Perm(len(chosen)) {
			k, target := chosen[i], sim.Machine(node.ID(1+random.IntN(servers)))
			first := r == 0 && (k == power || !slices.Contains(chosen, power))
			if k.end == machine.Start && (first || r > 0 && random.IntN(4) == 0) {
				target = sim.All
			}
			slot := float64(k.slot) * float64(length) / float64(rounds*round)
			part := func(share float64) time.Duration { return at + time.Duration(share*slot).Truncate(time.Millisecond) }
			schedule = append(schedule, k.fault(sim.Between(part(0.2+0.2*random.Float64()), part(0.7+0.3*random.Float64())), target))
			at = part(1)
		}
	}
	return schedule
}

// stepsOf converts a fault schedule to drill steps. It returns an error if a drill cannot carry out
// the schedule exactly.
func stepsOf(schedule sim.Schedule, servers int, random *rand.Rand) (steps []step, err error) {
	if len(schedule) == 0 {
		return nil, errors.New("the schedule contains no faults")
	}
	if err := schedule.ValidateFor(servers, 0); err != nil {
		return nil, err
	}
	for _, f := range schedule {
		var s step
		s.start, s.end = f.Window()
		target := cmp.Or(sim.TraitsOf(f).Cuts, sim.TargetOf(f))
		i := slices.IndexFunc(kinds, func(k *kind) bool { return k.fault(sim.Between(s.start, s.end), target) == f })
		if i < 0 || s.end <= s.start {
			return nil, fmt.Errorf(`%v: unsupported fault; want a crash, a pause, a partition with only "side", or a crash-point with only "by":"kill", each with an end time`, f)
		}
		s.kind = kinds[i]
		if named, only := target.Machines(); only {
			s.servers = named
		}
		count := map[sim.Target]int{sim.All: servers, sim.AnyOne: 1, sim.Minority: (servers - 1) / 2, sim.Majority: servers/2 + 1}[target]
		for _, i := range random.Perm(servers)[:count] {
			s.servers = append(s.servers, node.ID(i+1))
		}
		slices.Sort(s.servers)
		s.servers = slices.Compact(s.servers)
		if len(s.servers) == 0 || s.kind == partition && len(s.servers) == servers {
			return nil, fmt.Errorf("%v: the target is empty or cannot be resolved in a drill; name the servers explicitly, as in S1+S2", f)
		}
		steps = append(steps, s)
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.start, b.start) })
	for i, s := range steps[1:] {
		if s.start < steps[i].end {
			return nil, fmt.Errorf("the faults at %v and %v overlap; a drill injects only one fault at a time", steps[i].start, s.start)
		}
	}
	return steps, nil
}
