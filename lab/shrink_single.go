package lab

import (
	"math"
	"reflect"
	"slices"
	"time"

	"quorumlab/lab/internal/ddmin"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// "Messages are lost with probability 0.3" is one fault, but it explains nothing. This file replaces such
// faults by the few messages that the failure needs.

const (
	// maxTriedMessages is the number of affected messages beyond which a search would take too long.
	maxTriedMessages = 1000
	// maxNamedMessages is the length of a list that still explains more than a random fault.
	maxNamedMessages = 12
	// manySeeds is the number of seeds to try for a change after which faults draw other messages.
	manySeeds = 80
	// maxFaultsWithNamedMessages is the most faults of a run whose messages are named. With more, it is better to
	// remove some, and that needs other seeds.
	maxFaultsWithNamedMessages = 6
)

func drawsMessages(f sim.Fault) bool { return sim.TraitsOf(f).DrawsMessages }

func namesMessage(f sim.Fault) bool { return sim.TraitsOf(f).NamesMessage }

func restartsAtMessages(f sim.Fault) bool {
	traits := sim.TraitsOf(f)
	return traits.ByType && traits.Stops != ""
}

// namedMessages counts the faults of single messages.
func (r Replay) namedMessages() (count int) {
	for _, fault := range r.Schedule {
		count += oneIf(namesMessage(fault))
	}
	return count
}

// faultsToRead estimates how hard the faults of a run are to understand. Two named messages count as one
// fault, and any list of them is better than the random fault that it replaces.
func (r Replay) faultsToRead(p Protocol) int {
	count := len(r.Schedule) - r.namedMessages()/2
	if p.Programs == nil && slices.ContainsFunc(r.Schedule, drawsMessages) {
		count += maxNamedMessages / 2
	}
	return count
}

// mayNameMessages reports whether single messages can take the place of some faults. Without a heal, the
// faults decide when the service is due, so other faults could show another failure.
func (s *shrinker) mayNameMessages() bool {
	loose, _ := s.removableFaults()
	keepsMeaning := s.class.Judge != Live || slices.ContainsFunc(s.best.Schedule, schedules.IsHeal)
	return s.protocol.Programs == nil && keepsMeaning && len(loose) <= maxFaultsWithNamedMessages && slices.ContainsFunc(loose, drawsMessages)
}

// fewerMessages looks for a seed with which random faults cause the failure sooner, and so affect fewer
// messages. It also looks for one without random times, in which a lost message changes less of the rest.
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

// medianOf returns a distribution without its randomness.
func medianOf(d sim.Distribution) sim.Distribution {
	median, high := d.Typical()
	if median == high {
		return d
	}
	return sim.Constant(median)
}

// endRandomFaults ends the operations, and the faults that draw their messages, at a time.
func (r *Replay) endRandomFaults(at time.Duration) {
	r.Duration = at
	r.dropCalls(func(c Call) bool { return c.At >= at })
	for i, fault := range r.Schedule {
		if start, end := fault.Window(); drawsMessages(fault) && start < at && (end == 0 || end > at) {
			r.Schedule[i] = schedules.Moved(fault, start, at)
		}
	}
}

// singleMessages replaces the faults that draw their messages. A run may need too many of these only to keep its
// timing. Then it tries other seeds that fail.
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

// nameMessages gives each affected message its own fault, and removes most of them. If too many are left, it
// goes back to the random faults, and returns false.
func (s *shrinker) nameMessages() bool {
	s.begin("single messages")
	random, result, passes := s.best, s.last, s.passes
	candidates := s.withSingleMessages()
	if s.first(len(candidates), func(i int) Replay { return candidates[i] }) < 0 {
		return false
	}
	reseedable := s.reseedable
	s.reseedable = false // another seed has other messages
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

// groupsOfMessages removes faults with the same label together, such as all copies of one type on a link. Most
// of them don't matter, but they are spread over the whole run.
func (s *shrinker) groupsOfMessages() {
	whole := s.best
	groupOf := func(f sim.Fault) string { return schedules.WithField(f, "Nth", 0).Label() }
	groups := make(map[string]bool)
	loose, pinned := s.removableFaults()
	for _, f := range loose {
		groups[groupOf(f)] = true
	}
	ddmin.Minimize(sortedKeys(groups), func(n int, candidate func(int) []string) int {
		return s.first(n, func(i int) Replay {
			kept := candidate(i)
			isRemoved := func(f sim.Fault) bool { return !slices.Contains(kept, groupOf(f)) }
			return whole.with(slices.DeleteFunc(slices.Clone(loose), isRemoved), pinned)
		})
	})
}

// roundMessage simplifies the fault of a single message. Its span stays, because that says which message it is.
func (s *shrinker) roundMessage(i int) {
	fault := s.best.Schedule[i]
	after := time.Duration(reflect.ValueOf(fault).FieldByName("After").Int())
	with := func(after time.Duration) sim.Fault { return schedules.WithField(fault, "After", sim.Duration(after)) }
	if after == 0 || s.try(func(f *Replay) { f.Schedule[i] = schedules.WithField(with(0), "Is", sim.Lost) }) {
		return
	}
	s.rounded(func(f *Replay, grain time.Duration) { f.Schedule[i] = with(after.Round(grain)) })
}

// withSingleMessages returns the best run with a fault for each affected message, in a few ways. The first
// leave out small delays, and the last repeat every delay exactly.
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
			// A replay can't name the extra clients, such as the administrator.
			return sim.Schedule{f}.ValidateFor(s.last.plan.Servers+s.last.plan.Spares, len(s.best.Clients)) != nil
		})
		if len(single) > maxTriedMessages {
			continue
		}
		if slices.ContainsFunc(loose, restartsAtMessages) { // it would strike elsewhere after each change
			others := slices.DeleteFunc(slices.Clone(loose), restartsAtMessages)
			candidates = append(candidates, s.best.with(others, log.Restarts(until), single, pinned))
		}
		candidates = append(candidates, s.best.with(loose, single, pinned))
	}
	return candidates
}
