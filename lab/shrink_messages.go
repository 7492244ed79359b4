package lab

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"quorumlab/internal/simulation/faultfield"
	"quorumlab/lab/internal/ddmin"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// A fault such as "messages are lost with probability 0.3" is short, but doesn't help anyone
// understand a bug. The following passes replace such faults with the few individual messages
// that the failure requires.

const (
	// maxTriedMessages is the maximum number of affected messages to search. More would take too
	// long.
	maxTriedMessages = 1000
	// maxNamedMessages is the number of single-message faults beyond which the list is harder to
	// understand than the random fault that it replaces.
	maxNamedMessages = 12
	// manySeeds is the number of seeds to try after an edit that makes random faults select
	// different messages.
	manySeeds = 80
	// maxFaultsWithNamedMessages is the maximum number of removable faults in a run that is
	// converted to single-message faults. A run with more faults benefits more from removing some,
	// which requires the freedom to change the seed.
	maxFaultsWithNamedMessages = 6
)

func drawsMessages(f sim.Fault) bool { return sim.TraitsOf(f).DrawsMessages }

func namesMessage(f sim.Fault) bool { return sim.TraitsOf(f).NamesMessage }

func restartsAtMessages(f sim.Fault) bool {
	traits := sim.TraitsOf(f)
	return traits.ByType && traits.Stops != ""
}

// namedMessages returns the number of single-message faults in the replay.
func (r Replay) namedMessages() (count int) {
	for _, fault := range r.Schedule {
		count += oneIf(namesMessage(fault))
	}
	return count
}

// faultsToRead scores how hard the replay's faults are to understand; lower is better. Two
// single-message faults score as one ordinary fault. Random message faults carry a penalty, so that
// a list of individual messages always scores better.
func (r Replay) faultsToRead(p Protocol) int {
	count := len(r.Schedule) - r.namedMessages()/2
	if p.Programs == nil && slices.ContainsFunc(r.Schedule, drawsMessages) {
		count += maxNamedMessages / 2
	}
	return count
}

// mayNameMessages reports whether shrinking may replace faults that affect random messages with
// faults that each name a single message. This is not allowed for a liveness failure whose schedule
// never heals the cluster, because the faults then determine the liveness deadline.
func (s *shrinker) mayNameMessages() bool {
	loose, _ := s.removableFaults()
	keepsMeaning := s.class.Judge != Live || slices.ContainsFunc(s.best.Schedule, schedules.IsHeal)
	hasFewFaults := len(loose) <= maxFaultsWithNamedMessages
	return s.protocol.Programs == nil && keepsMeaning && hasFewFaults && slices.ContainsFunc(loose, drawsMessages)
}

// fewerMessages searches for a seed with which the random faults cause the failure sooner, and
// therefore affect fewer messages. It also tries constant network and disk latencies, with which
// losing a message perturbs the rest of the run less.
func (s *shrinker) fewerMessages() {
	if !s.reseedable || s.class.Judge == Live || !s.mayNameMessages() {
		return
	}
	s.begin("fewer messages, with other seeds")
	s.patience = someWork
	if c, ok := s.best.Config.(*Swarm); ok && (c.Latency != medianOf(c.Latency) || c.Sync != medianOf(c.Sync)) {
		steady := *c
		steady.Latency = medianOf(c.Latency)
		steady.Sync = medianOf(c.Sync)
		s.tryWithSeeds(manySeeds, func(f *Replay) { f.Config = &steady })
		s.cutTail()
		s.wasted = 0
	}
	for s.tryWithSeeds(manySeeds, func(f *Replay) { f.endRandomFaults(f.Duration * 2 / 3) }) {
		s.cutTail()
	}
}

// medianOf returns a constant distribution whose value is the median of d.
func medianOf(d sim.Distribution) sim.Distribution {
	median, high := d.Typical()
	if median == high {
		return d
	}
	return sim.Constant(median)
}

// endRandomFaults ends the client operations and all random message faults at the given time.
func (r *Replay) endRandomFaults(at time.Duration) {
	r.Duration = at
	r.dropCalls(func(c Call) bool { return c.At >= at })
	for i, fault := range r.Schedule {
		if start, end := fault.Window(); drawsMessages(fault) && start < at && (end == 0 || end > at) {
			r.Schedule[i] = schedules.Moved(fault, start, at)
		}
	}
}

// singleMessages replaces random message faults with single-message faults. A run may need too many
// of those merely to preserve its timing, in which case singleMessages retries with other failing
// seeds.
func (s *shrinker) singleMessages() {
	const attempts = 3
	for range attempts {
		if s.budgetSpent() || !s.mayNameMessages() || s.nameMessages() || !s.reseedable {
			return
		}
		s.begin("single messages, with other seeds")
		s.patience = someWork
		found := s.tryWithSeeds(2*manySeeds, func(f *Replay) { f.Seed++ })
		s.patience = 0
		if !found {
			return
		}
		s.cutTail()
	}
}

// nameMessages creates a separate fault for each affected message, and then removes as many as
// possible. If too many remain, it restores the random faults and returns false.
func (s *shrinker) nameMessages() bool {
	s.begin("single messages")
	random, result, passes := s.best, s.last, s.passes
	candidates := s.withSingleMessages()
	if s.first(len(candidates), func(i int) Replay { return candidates[i] }) < 0 {
		return false
	}
	reseedable := s.reseedable
	s.reseedable = false // a different seed would send different messages
	for before := math.MaxInt; len(s.best.Schedule)+len(s.last.Operations) < before; {
		before = len(s.best.Schedule) + len(s.last.Operations)
		s.patience = someWork
		s.groupsOfMessages()
		s.faults()
		s.cutTail()
		s.operations()
		s.patience = 0
	}
	few := len(s.best.Schedule) < len(random.Schedule)+maxNamedMessages
	if !few {
		s.best, s.last = random, result
		s.passes = passes
	}
	s.reseedable = reseedable && s.best.namedMessages() == 0
	return few
}

// groupsOfMessages removes whole groups of similar faults at a time, such as all duplicates of one
// message type on one link. Most groups are irrelevant to the failure, but their members are
// scattered throughout the run.
func (s *shrinker) groupsOfMessages() {
	whole := s.best
	groups := make(map[string]bool)
	loose, pinned := s.removableFaults()
	for _, f := range loose {
		groups[groupOf(f)] = true
	}
	ddmin.Minimize(slices.Sorted(maps.Keys(groups)), func(n int, candidate func(int) []string) int {
		return s.first(n, func(i int) Replay {
			kept := candidate(i)
			isRemoved := func(f sim.Fault) bool { return !slices.Contains(kept, groupOf(f)) }
			return whole.with(slices.DeleteFunc(slices.Clone(loose), isRemoved), pinned)
		})
	})
}

// groupOf returns the key by which groupsOfMessages groups and sorts a fault. The order affects the
// result of shrinking, so the key is built from the fault's fields and not from display text, which
// may be reworded.
func groupOf(f sim.Fault) string {
	if namesMessage(f) {
		m, _ := faultfield.As[sim.OneMessage](f)
		return fmt.Sprintf("%s from %s to %s %s", cmp.Or(m.Types, "message"), m.From, m.To, m.Is)
	}
	if target := cmp.Or(sim.TraitsOf(f).Cuts, sim.TargetOf(f)); target != "" {
		return string(target) + " " + f.Kind()
	}
	return f.Kind()
}

// roundMessage simplifies the single-message fault at index i, by turning it into a loss or
// rounding its delay. The span must not change, because it identifies the message.
func (s *shrinker) roundMessage(i int) {
	fault := s.best.Schedule[i]
	message, _ := faultfield.As[sim.OneMessage](fault)
	after := time.Duration(message.After)
	with := func(fate sim.Fate, after time.Duration) sim.Fault {
		return faultfield.Edit(fault, func(m *sim.OneMessage) { m.Is, m.After = fate, sim.Duration(after) })
	}
	if after == 0 || s.try(func(f *Replay) { f.Schedule[i] = with(sim.Lost, 0) }) {
		return
	}
	s.rounded(func(f *Replay, grain time.Duration) { f.Schedule[i] = with(message.Is, after.Round(grain)) })
}

// withSingleMessages returns variants of the smallest failing run in which each lost, delayed or
// duplicated message has its own explicit fault. The first variants ignore small delays, and the
// last reproduce every delay exactly.
func (s *shrinker) withSingleMessages() (candidates []Replay) {
	log := schedules.NewMessageLog(typeName)
	s.last.again(log)
	until := min(s.last.Length, s.end()).Truncate(time.Millisecond) + time.Millisecond
	for _, f := range s.best.Schedule {
		if at, _ := f.Window(); schedules.IsHeal(f) && s.class.Judge == Live {
			until = at
		}
	}
	loose, pinned := s.removableFaults()
	loose = slices.DeleteFunc(loose, func(f sim.Fault) bool { return drawsMessages(f) || namesMessage(f) })
	typical, high := s.last.plan.World.Network.Latency.Typical()
	for _, isLate := range []func(time.Duration) bool{
		func(delay time.Duration) bool { return delay > 2*high },
		func(delay time.Duration) bool { return delay != typical },
	} {
		single := slices.DeleteFunc(log.Faults(until, isLate), func(f sim.Fault) bool {
			// A replay cannot refer to auxiliary clients, such as the client that sends
			// administrative requests.
			return sim.Schedule{f}.ValidateFor(s.last.plan.Servers+s.last.plan.Spares, len(s.best.Clients)) != nil
		})
		if len(single) > maxTriedMessages {
			continue
		}
		// A restart that is triggered by sending a message would shift whenever a fault is removed,
		// so first try replacing it with crashes at fixed times.
		if slices.ContainsFunc(loose, restartsAtMessages) {
			others := slices.DeleteFunc(slices.Clone(loose), restartsAtMessages)
			candidates = append(candidates, s.best.with(others, log.Restarts(until), single, pinned))
		}
		candidates = append(candidates, s.best.with(loose, single, pinned))
	}
	return candidates
}

// A run of package mqsim is a long sequence of faults, each with its own requests, and usually a
// single fault causes the failure. Such runs are expensive for two reasons: each request costs a
// few milliseconds, and a failing run waits a long time for recovery, because only lasting failures
// are reported. The following passes avoid both costs.

// shrinkMessages shrinks a failing test of real queue client programs (package mqsim). To save
// time, each candidate run stops soon after it shows the expected failure, and only the final run
// waits to see whether the system recovers. If it does recover, shrinking starts again with every
// candidate waiting.
func (s *shrinker) shrinkMessages() {
	original, result := s.best, s.last
	s.earliest = original.begins().Truncate(100 * time.Millisecond) // the programs need the preceding time to start up

	s.base.expected = s.class
	s.narrow()
	s.shrink()
	s.base.expected = Class{}
	if s.last == result || s.confirm() {
		return
	}

	s.best, s.last = original, result
	clear(s.rejected)
	s.narrow()
	s.shrink()
}

// confirm reruns the best run, regardless of the remaining budget, and reports whether it still
// fails in the same way.
func (s *shrinker) confirm() bool {
	s.runs++
	r := s.best.Run(s.base, s.protocol)
	if !s.same(r) {
		return false
	}
	s.best, s.last = s.best.ended(r), r
	return true
}

// narrow cuts a long failing run down to the faults around the failure. It removes faults together
// with the client requests that accompany them, first from the end of the run and then from the
// beginning.
func (s *shrinker) narrow() {
	s.begin("the moment of the failure")
	s.dropLateFaults()
	s.dropEarlyFaults()
	s.moveEarlier()
}

// In tests of queue client programs, each fault is accompanied by client requests. They start at
// most requestsBefore ahead of the fault, and most start within requestsAfter of it.
const (
	requestsBefore = 50 * time.Millisecond
	requestsAfter  = time.Second
)

// dropLateFaults uses binary search to find the shortest prefix of the faults that still causes the
// failure. This works because a truncated run is identical to the original up to the point of
// truncation.
func (s *shrinker) dropLateFaults() {
	whole := s.best
	starts := faultStarts(whole.Schedule)
	sort.Search(len(starts), func(i int) bool {
		end := starts[i]
		if i > 0 {
			end = max(end, starts[i-1]+requestsAfter)
		}
		return s.try(func(f *Replay) {
			*f = whole.clone()
			f.Schedule = slices.DeleteFunc(f.Schedule, schedules.BeginsAfter(starts[i]-1))
			f.Duration = max(min(f.Duration, end), time.Millisecond)
			f.dropCalls(func(c Call) bool { return c.At >= f.Duration })
		})
	})
}

// dropEarlyFaults tries keeping only the last fault, then the last two, the last four, and so on.
// Earlier faults that are still active at that point are kept too.
func (s *shrinker) dropEarlyFaults() {
	starts := faultStarts(s.best.Schedule)
	for kept := 1; kept <= len(starts); kept *= 2 {
		from := starts[len(starts)-kept]
		stillFails := s.try(func(f *Replay) {
			f.Schedule = slices.DeleteFunc(f.Schedule, func(fault sim.Fault) bool {
				start, end := fault.Window()
				return max(start, end) < from
			})
			f.dropCalls(func(c Call) bool { return c.At < from-requestsBefore })
		})
		if stillFails {
			return
		}
	}
}

// faultStarts returns the distinct start times of the faults in ascending order.
func faultStarts(faults sim.Schedule) (starts []time.Duration) {
	for _, f := range faults {
		start, _ := f.Window()
		starts = append(starts, start)
	}
	slices.Sort(starts)
	return slices.Compact(starts)
}

// dropCalls removes the scheduled client operations for which drop returns true.
func (r *Replay) dropCalls(drop func(Call) bool) {
	for i, load := range r.Clients {
		r.Clients[i].Calls = slices.DeleteFunc(slices.Clone(load.Calls), drop)
	}
}
