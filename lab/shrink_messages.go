package lab

import (
	"slices"
	"sort"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// A run of package mqsim is a long sequence of faults, each with its own requests, and usually a
// single fault causes the failure. Such runs are expensive for two reasons: each request costs a
// few milliseconds, and a failing run waits a long time for recovery, because only lasting failures
// are reported. The passes in this file avoid both costs.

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
