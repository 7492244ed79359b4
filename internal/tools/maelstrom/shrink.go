package maelstrom

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// shrink returns a smaller run with the same failure as r. It returns nil if shrinking is disabled,
// inapplicable or unsuccessful. It also reports whether shrinking stopped at its time limit.
func (t *test) shrink(r *run) (small *run, timedOut bool) {
	switch invariant := r.Failure.Invariant; {
	case t.Shrink == 0 || t.ctx.Err() != nil || t.program.realTime != "" || t.replay != nil || r.differs.exists() || r.verdict() != linearizability.VerdictViolation,
		r.wasStopped() || t.Rate == 0 || len(r.Operations) == 0 || invariant == answersSetup,
		// Do not shrink a run that failed because of a malformed reply, which is enough evidence by
		// itself.
		slices.Contains(r.driver.malformed, r.driver.violation()),
		// with few requests, these checks could fail by chance
		invariant == answersRequests || invariant == available && t.availability() < 1:
		return nil, false
	}
	defer t.Working("shrinking the failing run")()
	ctx, cancel := context.WithTimeout(t.ctx, t.Shrink)
	defer cancel()
	best, _, err := lab.Shrink(ctx, t.guess(ctx, r), t.scenario(nil), t.protocol(t.Options, t.program.runner, nil), lab.Budget{}, nil)
	timedOut = errors.Is(ctx.Err(), context.DeadlineExceeded)
	if err != nil {
		return nil, timedOut
	}
	small = t.run(t.Options, best.Seed, &best)
	if small.Err != nil || small.Failure != r.Failure {
		return nil, timedOut
	}
	return small, timedOut
}

// guess returns a smaller failing run from which shrinking can start, because the shrinker can
// afford only a few dozen runs of real processes. It first tries keeping only the operations that
// demonstrate the violation, and then adds the operations shortly before them.
func (t *test) guess(ctx context.Context, r *run) lab.Replay {
	witnesses := r.driver.calls[len(r.driver.calls)-1:] // use the last operation if no others demonstrate the failure
	if f := r.driver.violation(); f != nil && len(f.witnesses) > 0 {
		witnesses = f.witnesses
	}
	for _, before := range []time.Duration{0, seconds(8 / t.Rate), seconds(64 / t.Rate)} {
		f := r.Freeze()
		for i := range f.Clients {
			f.Clients[i] = lab.Load{Calls: []workload.Call{}}
		}
		for _, c := range r.driver.calls {
			isNear := func(w *call) bool { return c.time <= w.time && w.time-c.time <= int64(before) }
			if load := &f.Clients[c.client-1]; c.number > 0 && slices.ContainsFunc(witnesses, isNear) {
				load.Calls = append(load.Calls, workload.Call{At: c.recorded.Called, Number: c.number})
			}
		}
		if ctx.Err() == nil && t.run(t.Options, f.Seed, &f).Failure == r.Failure {
			return f
		}
	}
	return r.Freeze()
}
