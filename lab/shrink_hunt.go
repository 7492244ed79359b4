package lab

import (
	"context"
	"runtime"

	"quorumlab/internal/cputime"
	"quorumlab/internal/parallel"
)

// Hunted is the result of a search for a failing seed.
type Hunted struct {
	Caught     *Result // the first failure of a wanted class, or nil
	Seeds      int     // seeds tried on each protocol
	CPUSeconds float64 // of the whole process
}

// Hunt runs a scenario with consecutive seeds, on each protocol in turn, until a run fails in a
// wanted class. The budget's runs are seeds. The result doesn't depend on the number of cores,
// unless the CPU time runs out. It also checks for determinism, less and less often.
func Hunt(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool) Hunted {
	return HuntWatched(ctx, s, protocols, first, budget, wanted, func(Hunted) {})
}

// HuntWatched is Hunt with progress reports.
func HuntWatched(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool, progress func(Hunted)) Hunted {
	if progress == nil {
		progress = func(Hunted) {}
	}
	started := cputime.Total().Seconds()
	spent := func() float64 { return cputime.Total().Seconds() - started }
	h := Hunted{}
	cores := runtime.GOMAXPROCS(0)
	for at := 0; ctx.Err() == nil; at += cores {
		if budget.CPUSeconds > 0 && spent() >= budget.CPUSeconds {
			break
		}
		results := parallel.Map(cores, func(i int) *Result {
			n := (at + i) / len(protocols)
			if budget.Runs > 0 && n >= budget.Runs {
				return nil
			}
			r := Run(s, protocols[(at+i)%len(protocols)], first+uint64(n))
			if n&(n-1) == 0 {
				r.checkDeterminism(s, wanted)
			}
			return r
		})
		for i, r := range results {
			if r == nil {
				h.CPUSeconds = spent()
				return h
			}
			h.Seeds = (at+i)/len(protocols) + 1
			if r.Failure != (Class{}) && wanted(r.Failure) {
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
