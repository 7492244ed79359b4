package programs

import (
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// maxCrashPoints is the maximum number of crash points per server incarnation that EveryCrashPoint
// will try.
const maxCrashPoints = 2000

// tryEveryCrashPoint repeats the run for seed 1, or for the seeds selected by flags, crashing each
// server after each of its calls in turn. It returns a scenario containing the first crash that
// causes a failure, so that the caller can report it. If no crash causes a failure, the scenario
// has no faults.
func (c Cluster) tryEveryCrashPoint(t *testing.T, s lab.Scenario) lab.Scenario {
	t.Helper()
	interruptions := []sim.Interruption{sim.ByKill, sim.ByTotalLoss, sim.ByPower}
	if c.Kills == 1 {
		interruptions = interruptions[:1]
	}
	seeds, err := testflags.Chosen(1)
	if err != nil {
		t.Fatal(err)
	}
	s = s.WithSeeds(1)
	try := func(seed uint64, faults ...sim.Fault) (last *run, passes bool) {
		p := s.Protocols[0]
		p.Programs = func(w *sim.World, r lab.Replay) lab.Programs {
			last = s.Protocols[0].Programs(w, r).(*run)
			return last
		}
		r := lab.Run(s.WithFaults(faults), p, seed)
		if r.Err != nil {
			t.Fatalf("programs.Test: EveryCrashPoint: %v", r.Err)
		}
		return last, r.Verdict == linearizability.VerdictOK
	}
	points := 0
	for _, seed := range seeds {
		whole, passes := try(seed)
		if !passes {
			return s.WithFaults(nil)
		}
		// Iterate over incarnations, because a server may exit and restart, which resets its call
		// count.
		for incarnation, id := range whole.machines {
			start := max(whole.boots[incarnation]-1, 0)
			if id >= firstClient || start >= c.Duration {
				continue
			}
			f := sim.CrashPoint{Span: sim.Between(start, c.Duration), Target: sim.Machine(id), Length: sim.Duration(100 * time.Millisecond)}
			f.Call, f.By = maxCrashPoints+1, sim.ByKill
			if r, _ := try(seed, f); r.triggered {
				t.Fatalf("programs.Test: EveryCrashPoint: %s has more than %d crash points; reduce Duration or the request rate in Clients", r.name(id), maxCrashPoints)
			}
		calls:
			for f.Call = 1; ; f.Call++ {
				for _, f.By = range interruptions {
					if r, passes := try(seed, f); !passes {
						return s.WithFaults(sim.Schedule{f})
					} else if !r.triggered {
						break calls
					}
				}
				points++
			}
		}
	}
	if points == 0 {
		t.Fatalf("programs.Test: EveryCrashPoint: no server reached a crash point within %v; increase Duration", c.Duration)
	}
	t.Logf("%d crash points passed, each tested with the crash types %v", points, interruptions)
	return s.WithFaults(nil)
}
