package cluster

import (
	"slices"
	"time"

	"quorumlab/internal/grading/ending"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/system/parallel"
	"quorumlab/lab"
)

// failedRun is a run together with the violation found in it.
type failedRun struct {
	*failure
	run *lab.Result
}

// searcher searches the seeds of a stage for a run that violates a rule.
type searcher struct {
	scenario lab.Scenario
	student  lab.Protocol
	stage    *Stage
}

// search runs seeds 1 to seeds in parallel, stopping after a failure. It returns the failing run
// with the lowest seed, or nil if every seed passes.
func (s searcher) search(seeds int) *failedRun { return s.searchAfter(0, seeds) }

// searchAfter is like search, but skips seeds 1 to passed, which are known to pass.
func (s searcher) searchAfter(passed, seeds int) *failedRun {
	first, _ := parallel.First(0, seeds-passed, func(i int) (*failedRun, bool) {
		var r *lab.Result
		ending.Guard(func() { r = lab.Run(s.scenario, s.student, uint64(passed+i)+1) })
		broken := s.stage.verdict(r)
		return &failedRun{broken, r}, broken != nil
	})
	return first
}

// rerun repeats the seed of a failing run with the checks that s enables. These may include rules
// that the original run did not check, so the run may now fail earlier and with a different
// violation.
func (s searcher) rerun(f *failedRun) *failedRun {
	r := lab.Run(s.scenario, s.student, f.run.Seed)
	if broken := s.stage.verdict(r); broken != nil {
		return &failedRun{broken, r}
	}
	return f // the student's code is not deterministic
}

// extraSeeds is the number of additional seeds to try after a failure, in case one of them exposes
// the same bug in a shorter run.
const extraSeeds = 400

// shortest tries the seeds that follow f, and returns the run that violates the same rule earliest.
// The result may be f itself.
func (s searcher) shortest(f *failedRun) *failedRun {
	until := cputime.Total() + shrinkTime/2
	first := f.run.Seed
	for seed := first + 1; seed <= first+extraSeeds && cputime.Total() < until; seed++ {
		r := lab.Run(s.scenario, s.student, seed)
		if broken := s.stage.verdict(r); broken != nil && broken.rule == f.rule && r.FailedAt() < f.run.FailedAt() {
			f = &failedRun{broken, r}
		}
	}
	return f
}

// shrinkRuns is the maximum number of runs spent on shrinking a failure.
const shrinkRuns = 600

// shrinkTime is the maximum CPU time spent on shrinking a failure.
const shrinkTime = 3 * time.Second

// shrink removes faults and client operations from a failing run for as long as it still violates
// the same rule. A correct server passes every run of a stage, so shrinking cannot introduce a
// spurious failure.
func (s searcher) shrink(f *failedRun) *failedRun {
	runs, until := 0, cputime.Total()+shrinkTime
	try := func(change func(r *lab.Replay) bool) bool {
		smaller := f.run.Freeze()
		if !change(&smaller) || runs >= shrinkRuns || cputime.Total() > until {
			return false
		}
		runs++
		r := smaller.Run(s.scenario, s.student)
		broken := s.stage.verdict(r)
		if broken == nil || broken.rule != f.rule {
			return false
		}
		f = &failedRun{broken, r}
		return true
	}
	try(func(r *lab.Replay) bool { // First list every operation explicitly, so that operations can be removed individually.
		for i := range r.Clients {
			r.Clients[i] = lab.Load{Calls: []lab.Call{}}
		}
		for _, o := range f.run.Operations {
			calls := &r.Clients[o.Machine-1].Calls
			*calls = append(*calls, lab.Call{At: o.Called, Number: o.Number})
		}
		return true
	})
	for size := -1; size != f.size() && runs < shrinkRuns; {
		size = f.size()
		for i := range slices.Backward(f.run.Faults) {
			try(func(r *lab.Replay) bool {
				r.Schedule = slices.Delete(slices.Clone(r.Schedule), i, i+1)
				return true
			})
		}
		for client := range f.run.Scenario.Clients {
			for part := 1; part <= 64; part *= 2 {
				for at := 0; ; {
					calls := f.run.Scenario.Clients[client].Calls
					step := max(len(calls)/part, 1)
					if at >= len(calls) {
						break
					}
					if !try(func(r *lab.Replay) bool {
						r.Clients[client].Calls = slices.Delete(slices.Clone(calls), at, min(at+step, len(calls)))
						return true
					}) {
						at += step
					}
				}
			}
		}
	}
	return f
}

// size returns the total number of faults and client operations in the run.
func (f *failedRun) size() int {
	size := len(f.run.Faults)
	for _, c := range f.run.Scenario.Clients {
		size += len(c.Calls)
	}
	return size
}
