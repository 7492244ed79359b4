package lab

import (
	"slices"
	"sort"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// A run of package mqsim is a long row of faults, each with its own requests, and usually one of them causes the
// failure. Such a run is expensive for two reasons. Each request costs a few milliseconds. And a failure counts
// only if it lasts, so a failing run waits long for a recovery. This file avoids both costs.

// shrinkMessages is shrink for runs that follow messages. The candidates are told which failure is expected, and
// end soon after they show it. Only the smallest one has to wait for a recovery. If it does recover, the
// search begins again, and all candidates wait.
func (s *shrinker) shrinkMessages() {
	original, result := s.best, s.last
	s.earliest = original.begins().Truncate(100 * time.Millisecond) // the programs need the time before it to start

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

// confirm runs the best run again, whatever is left of the budget, and reports whether it fails as before.
func (s *shrinker) confirm() bool {
	s.runs++
	r := s.best.Run(s.base, s.protocol)
	if !s.same(r) {
		return false
	}
	s.best, s.last = s.best.ended(r), r
	return true
}

// narrow removes faults and requests together, first at the end of the run, and then at its beginning.
func (s *shrinker) narrow() {
	s.begin("the moment of the failure")
	s.dropLateFaults()
	s.dropEarlyFaults()
	s.moveEarlier()
}

// The requests of a fault begin up to requestsBefore it, and most of them within requestsAfter.
const (
	requestsBefore = 50 * time.Millisecond
	requestsAfter  = time.Second
)

// dropLateFaults finds the first fault with which the run fails, by bisection. That works because a shorter
// run is the same up to its end.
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

// dropEarlyFaults tries to begin the run with its last fault, then with the last two, four and so on. It keeps
// earlier faults that are still going on.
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

// faultStarts returns the different times at which faults begin, in their order.
func faultStarts(faults sim.Schedule) (starts []time.Duration) {
	for _, f := range faults {
		start, _ := f.Window()
		starts = append(starts, start)
	}
	slices.Sort(starts)
	return slices.Compact(starts)
}

// dropCalls removes some of the fixed operations.
func (r *Replay) dropCalls(drop func(Call) bool) {
	for i, load := range r.Clients {
		r.Clients[i].Calls = slices.DeleteFunc(slices.Clone(load.Calls), drop)
	}
}
