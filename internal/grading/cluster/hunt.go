package cluster

import (
	"slices"
	"time"

	"quorumlab/internal/grading/ending"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/system/parallel"
	"quorumlab/lab"
)

// failedRun is a run that breaks a rule.
type failedRun struct {
	*failure
	run *lab.Result
}

// searcher looks for runs of a stage that break a rule.
type searcher struct {
	scenario lab.Scenario
	student  func() lab.Protocol // made again for each run
	stage    *Stage
}

// search runs the seeds from 1 on, on all cores, until one fails. It returns the failing run
// with the lowest seed, or nil.
func (s searcher) search(seeds int) *failedRun { return s.searchAfter(0, seeds) }

// searchAfter is like hunt, but skips the first seeds, which have passed already.
func (s searcher) searchAfter(passed, seeds int) *failedRun {
	first, _ := parallel.First(0, seeds-passed, func(i int) (*failedRun, bool) {
		var r *lab.Result
		ending.Guard(func() { r = lab.Run(s.scenario, s.student(), uint64(passed+i)+1) })
		broken := s.stage.verdict(r)
		return &failedRun{broken, r}, broken != nil
	})
	return first
}

// rerun repeats a failing run of another hunter. It may now end earlier, with another rule.
func (s searcher) rerun(f *failedRun) *failedRun {
	r := lab.Run(s.scenario, s.student(), f.run.Seed)
	if broken := s.stage.verdict(r); broken != nil {
		return &failedRun{broken, r}
	}
	return f // the student's code isn't deterministic
}

// extraSeeds is the number of further seeds that are tried after a failure, because another
// seed may show the same mistake in a shorter run.
const extraSeeds = 400

// shortest returns the run that ends first, of those that break the same rule: the given
// one, and those of the next seeds.
func (s searcher) shortest(f *failedRun) *failedRun {
	until := cputime.Total() + shrinkTime/2
	first := f.run.Seed
	for seed := first + 1; seed <= first+extraSeeds && cputime.Total() < until; seed++ {
		r := lab.Run(s.scenario, s.student(), seed)
		if broken := s.stage.verdict(r); broken != nil && broken.rule == f.rule && r.FailedAt() < f.run.FailedAt() {
			f = &failedRun{broken, r}
		}
	}
	return f
}

// shrinkRuns is the number of runs that a search for a smaller failure may take.
const shrinkRuns = 600

// shrinkTime is the CPU time that it may take.
const shrinkTime = 3 * time.Second

// shrink removes faults, clients and operations from a failing run, as long as it still
// breaks the same rule. Correct code passes every run of a stage, so a smaller run can't
// fail for a new reason.
func (s searcher) shrink(f *failedRun) *failedRun {
	runs, until := 0, cputime.Total()+shrinkTime
	try := func(change func(r *lab.Replay) bool) bool {
		smaller := f.run.Freeze()
		if !change(&smaller) || runs >= shrinkRuns || cputime.Total() > until {
			return false
		}
		runs++
		r := smaller.Run(s.scenario, s.student())
		broken := s.stage.verdict(r)
		if broken == nil || broken.rule != f.rule {
			return false
		}
		f = &failedRun{broken, r}
		return true
	}
	try(func(r *lab.Replay) bool { // every operation has to be listed before one can be removed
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
		for i := len(f.run.Faults) - 1; i >= 0; i-- {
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

// size is the number of faults and operations.
func (f *failedRun) size() int {
	size := len(f.run.Faults)
	for _, c := range f.run.Scenario.Clients {
		size += len(c.Calls)
	}
	return size
}
