package lab

import (
	"context"
	"runtime"

	"quorumlab/internal/system/cputime"
	"quorumlab/internal/system/parallel"
)

// Hunted is the result of [Hunt], a search for a failing seed.
type Hunted struct {
	Caught     *Result // first failure of a wanted class, or nil if none was found
	Seeds      int     // number of seeds tried
	CPUSeconds float64 // CPU time used by the whole process
}

// Hunt runs a scenario with consecutive seeds, starting at first, until it finds a failure whose
// class satisfies wanted. Budget.Runs limits the number of seeds. Seeds are assigned to the
// protocols in rotation, because a new configuration is more likely to fail than the same
// configuration on another protocol. Once all seeds have been used, each protocol runs the seeds
// that were assigned to the others.
//
// If the scenario has a control (see [Scenario.WithControl]), Hunt ignores seeds that the control
// fails too.
//
// The result doesn't depend on the number of cores, unless the CPU budget runs out. Hunt also
// checks that runs are deterministic, at exponentially increasing intervals.
func Hunt(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool) Hunted {
	return HuntWatched(ctx, s, protocols, first, budget, wanted, func(Hunted) {})
}

// HuntWatched is like [Hunt], but calls progress periodically.
func HuntWatched(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool, progress func(Hunted)) Hunted {
	if progress == nil {
		progress = func(Hunted) {}
	}
	started := cputime.WithChildren().Seconds()
	spent := func() float64 { return cputime.WithChildren().Seconds() - started }
	h := Hunted{}
	cores := runtime.GOMAXPROCS(0)
	for at := 0; ctx.Err() == nil; at += cores {
		if budget.CPUSeconds > 0 && spent() >= budget.CPUSeconds {
			break
		}
		results := parallel.Map(cores, func(i int) *Result {
			round, n := 0, at+i
			if budget.Runs > 0 {
				round, n = n/budget.Runs, n%budget.Runs
			}
			if round >= len(protocols) {
				return nil
			}
			r := Run(s, protocols[(round+n)%len(protocols)], first+uint64(n))
			if turn, last := n/len(protocols)+1, n == budget.Runs-1; turn != 2 && turn&(turn-1) == 0 || last {
				r.checkDeterminism(s, wanted, turn >= 64 || last)
			}
			return r
		})
		for _, r := range results {
			if r == nil {
				h.CPUSeconds = spent()
				return h
			}
			if budget.Runs <= 0 || h.Seeds < budget.Runs {
				h.Seeds++
			}
			if r.Failure != (Class{}) && wanted(r.Failure) && !s.controlFails(r) {
				h.Caught, h.CPUSeconds = r, spent()
				return h
			}
		}
		h.CPUSeconds = spent()
		progress(h)
	}
	h.CPUSeconds = spent()
	return h
}

// controlFails reports whether the scenario's known-correct implementation also fails run r, with
// all checks enabled. If that implementation cannot run, controlFails returns false, so that the
// failure is kept and shrinking reports the error.
func (s Scenario) controlFails(r *Result) bool {
	if s.control == nil {
		return false
	}
	replay := r.Freeze()
	replay.OutsideOnly = false
	replay.Only = ""
	passes, err := s.control.passes(replay)
	return err == nil && !passes
}
