package seeded

import (
	"context"
	"slices"
	"time"

	"quorumlab/internal/system/parallel"
)

// Switch describes a point at which a goroutine was forced to yield to other goroutines.
type Switch struct {
	At        time.Duration `json:"at"`        // virtual time of the switch
	Goroutine string        `json:"goroutine"` // source location at which the goroutine was started
	Side      string        `json:"side"`      // "before" or "after" the operation at Place
	Place     string        `json:"place"`
	Pause     time.Duration `json:"pause,omitempty"` // how long the goroutine was paused
	// Overtaker is set if the goroutine was runnable but another goroutine was scheduled first, and
	// is the source location at which that other goroutine was started. It is empty if the
	// goroutine was preempted instead.
	Overtaker string `json:"overtaker,omitempty"`
	// Unconfirmed indicates that this goroutine switch has not been shown to cause the failure. It
	// may matter only because it changes later random numbers.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	id   uint64
	step uint64
}

func (s Switch) position() position { return position{s.At, s.step} }

// Shrunk describes the result of minimising a failing run, by removing the forced goroutine
// switches that the failure does not need.
type Shrunk struct {
	Before int `json:"before"` // number of switches in the original run
	Left   int `json:"left"`
	// Switches lists the forced goroutine switches that remain after shrinking, or only the last
	// few if there are many.
	Switches []Switch `json:"switches"`
	// Minimal indicates that the failure needs every remaining goroutine switch. If false, a
	// failing run with fewer switches may exist.
	Minimal bool `json:"minimal"`
	Runs    int  `json:"runs"`
	// reproduces the shrunk run; empty if too many switches remain, or none was removed
	Command string `json:"command,omitempty"`
	// Order identifies two goroutines whose order determines the outcome. It is set only if no
	// preemption was confirmed to cause the failure.
	Order *Switch `json:"order,omitempty"`
}

// maxSwitches is the maximum number of forced goroutine switches that a failure report lists.
const maxSwitches = 8

// shrinker uses delta debugging to remove forced goroutine switches from a failing run. Its budget
// is a number of runs rather than a time limit, so its result is reproducible.
type shrinker struct {
	*test
	plan     plan
	kind     cause
	switches []Switch // switches of the smallest failing run so far
	runs     int
	progress func(runs int)
}

// shrink reruns a failing seed to find which of its forced goroutine switches the failure needs. It
// returns nil if the failure does not reproduce with tracing enabled.
func (t *test) shrink(ctx context.Context, p plan, kind cause, progress func(runs int)) (*Shrunk, error) {
	traced := p
	traced.trace = traceSwitches
	first, err := t.run(ctx, traced)
	if err != nil || first.cause.kind() != kind {
		return nil, err
	}
	s := &shrinker{test: t, plan: p, kind: kind, switches: first.switches, progress: progress}
	minimal, causes, err := s.search(ctx)
	result := &Shrunk{Before: len(first.switches), Left: len(s.switches), Switches: []Switch{}, Minimal: minimal}
	if err == nil && causes == 0 {
		result.Order, err = s.findOrder(ctx)
	}
	result.Runs = s.runs
	for i := max(0, result.Left-maxSwitches); i < result.Left; i++ {
		one := t.shortened(s.switches[i])
		one.Unconfirmed = i < result.Left-causes
		result.Switches = append(result.Switches, one)
	}
	if result.Left <= maxSwitches && result.Left < result.Before {
		result.Command = t.repeat(p.seed, formatSwitches(s.switches))
	}
	return result, err
}

// shortened returns a copy of s whose source locations are relative to the package directory.
func (b *binary) shortened(s Switch) Switch {
	s.Goroutine = b.shorten(s.Goroutine)
	s.Place = b.shorten(s.Place)
	s.Overtaker = b.shorten(s.Overtaker)
	return s
}

// search removes the forced goroutine switches that the failure does not need, and returns how many
// of the last remaining switches are confirmed to cause it. It starts at the end of the run,
// because removing a switch changes everything that follows.
func (s *shrinker) search(ctx context.Context) (minimal bool, causes int, err error) {
	needed, err := s.bisect(ctx, len(s.switches), func(n int) plan { return s.allowing(s.switches[:n]) })
	if err != nil {
		return false, 0, err
	}
	beginning := s.switches[:needed]
	s.switches = beginning
	if minimal, err = s.minimize(ctx); err != nil {
		return false, 0, err
	}
	causes, err = s.countCauses(ctx, s.switches)
	if err != nil || causes > 0 || len(s.switches) == len(beginning) {
		return minimal, causes, err
	}
	// No goroutine switch in the minimised run was confirmed as a cause. That run may fail only by
	// chance, and at a different time, so also test the switches that we had before minimising.
	if causes, err = s.countCauses(ctx, beginning); causes > 0 {
		s.switches = beginning
		minimal = false
	}
	return minimal, causes, err
}

// bisect performs a binary search over the run configurations planAt(0) to planAt(last), of which
// the last is known to fail. It returns an index whose run fails, and which is either 0 or directly
// follows an index whose run does not fail.
func (s *shrinker) bisect(ctx context.Context, last int, planAt func(int) plan) (int, error) {
	passing, failing := -1, last
	for next := 0; passing+1 < failing; next = (passing + failing) / 2 {
		run, err := s.attempt(ctx, planAt(next))
		if err != nil {
			return failing, err
		}
		if s.fails(run) {
			failing = next
		} else {
			passing = next
		}
	}
	return failing, nil
}

// allowing returns the parameters for rerunning the failing seed with only the given goroutine
// switches enabled.
func (s *shrinker) allowing(switches []Switch) plan {
	p := s.plan
	p.allowed = make([]uint64, len(switches))
	for i, one := range switches {
		p.allowed[i] = one.id
	}
	return p
}

// attempt performs one run and counts it against the budget.
func (s *shrinker) attempt(ctx context.Context, p plan) (*outcome, error) {
	s.runs++
	s.progress(s.runs)
	return s.run(ctx, p)
}

func (s *shrinker) fails(run *outcome) bool { return run.cause.kind() == s.kind }

// minimize tries to remove each half of the failing run's goroutine switches, then each quarter,
// and so on. It reports whether it finished within the shrinking budget.
func (s *shrinker) minimize(ctx context.Context) (minimal bool, err error) {
	for size := (len(s.switches) + 1) / 2; len(s.switches) > 1; {
		parts := (len(s.switches) + size - 1) / size
		tried := min(parts, max(0, s.options.Shrink-s.runs))
		removed, err := s.removeOne(ctx, size, tried)
		switch {
		case err != nil:
			return false, err
		case removed:
			size = min(size, (len(s.switches)+1)/2)
		case tried < parts:
			return false, nil
		case size == 1:
			return true, nil
		default:
			size = (size + 1) / 2
		}
	}
	return true, nil
}

// removeOne divides the failing run's goroutine switches into chunks of the given size, and removes
// the first chunk that the failure does not need. It tries only the first parts chunks.
func (s *shrinker) removeOne(ctx context.Context, size, parts int) (removed bool, err error) {
	type attempt struct {
		part int
		run  *outcome
		err  error
	}
	found, removed := parallel.First(s.options.Workers, parts, func(part int) (attempt, bool) {
		p := s.allowing(slices.Concat(s.switches[:part*size], s.switches[min((part+1)*size, len(s.switches)):]))
		p.trace = traceSwitches
		run, err := s.run(ctx, p)
		return attempt{part, run, err}, err != nil || s.fails(run)
	})
	switch {
	case found.err != nil:
		return false, found.err
	case removed:
		s.runs += found.part + 1
		s.switches = found.run.switches // some of the allowed switches may not have occurred
	default:
		s.runs += parts
	}
	s.progress(s.runs)
	return removed, nil
}
