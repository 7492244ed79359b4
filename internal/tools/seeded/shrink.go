package seeded

import (
	"context"
	"slices"
	"time"

	"quorumlab/internal/system/parallel"
)

// Switch is a moment at which a goroutine was forced to let others run.
type Switch struct {
	At        time.Duration `json:"at"`        // virtual time
	Goroutine string        `json:"goroutine"` // where it was started
	Side      string        `json:"side"`      // "before" or "after" the operation at Place
	Place     string        `json:"place"`
	Pause     time.Duration `json:"pause,omitempty"` // for which it stood still
	// Overtaker is where the goroutine was started that ran first, although this one was ready. It is empty if this
	// one was interrupted.
	Overtaker string `json:"overtaker,omitempty"`
	// Unconfirmed means that the switch wasn't shown to cause the failure. It may only change later random numbers.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	id   uint64
	step uint64
}

func (s Switch) position() position { return position{s.At, s.step} }

// Shrunk is a failing run with as few forced switches as were found.
type Shrunk struct {
	Before int `json:"before"` // the number of switches of the seed
	Left   int `json:"left"`
	// Switches are those that are left, or the last of them.
	Switches []Switch `json:"switches"`
	// Minimal means that the failure needs each of them. Otherwise the search has used up its runs.
	Minimal bool   `json:"minimal"`
	Runs    int    `json:"runs"`
	Command string `json:"command,omitempty"` // repeats this run, unless too many switches are left
	// Order names two goroutines whose order decides the test, if no switch was shown to do so.
	Order *Switch `json:"order,omitempty"`
}

// maxSwitches is how many switches a report lists.
const maxSwitches = 8

// shrinker removes switches by delta debugging. It counts runs and not time, so its result can be repeated.
type shrinker struct {
	*test
	plan     plan
	kind     cause
	switches []Switch // of the smallest run so far
	runs     int
	progress func(runs int)
}

// shrink looks for the switches that a failure needs. It returns nil if the failure depends on being traced.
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

// shortened returns a switch with its places as seen from the folder of the package.
func (b *binary) shortened(s Switch) Switch {
	s.Goroutine = b.shorten(s.Goroutine)
	s.Place = b.shorten(s.Place)
	s.Overtaker = b.shorten(s.Overtaker)
	return s
}

// search removes switches, and says how many of the last that are left are causes. It begins at the end of the run,
// because removing a switch changes all that follows.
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
	// The smaller run may fail by luck, and at another moment.
	if causes, err = s.countCauses(ctx, beginning); causes > 0 {
		s.switches = beginning
		minimal = false
	}
	return minimal, causes, err
}

// bisect searches a series of plans, of which the last one fails. It returns the number of a failing plan that is
// the first, or follows one that doesn't fail.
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

// allowing returns the plan of the seed with only some of its switches.
func (s *shrinker) allowing(switches []Switch) plan {
	p := s.plan
	p.allowed = make([]uint64, len(switches))
	for i, one := range switches {
		p.allowed[i] = one.id
	}
	return p
}

// attempt makes a run, and counts it.
func (s *shrinker) attempt(ctx context.Context, p plan) (*outcome, error) {
	s.runs++
	s.progress(s.runs)
	return s.run(ctx, p)
}

func (s *shrinker) fails(run *outcome) bool { return run.cause.kind() == s.kind }

// minimize removes halves of the switches, then quarters and so on. It reports whether it has come to an end.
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

// removeOne removes the first part of the switches that the failure doesn't need.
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
		s.switches = found.run.switches // some that were allowed may not have happened
	default:
		s.runs += parts
	}
	s.progress(s.runs)
	return removed, nil
}
