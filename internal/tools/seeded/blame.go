package seeded

import (
	"context"
	"slices"
)

// A failure may depend on a goroutine switch only because the switch changes later random numbers,
// and hence which message is lost a minute later. Such a switch explains nothing. This file
// distinguishes it from a real cause with an experiment: if the random numbers are varied from the
// switch onwards, a real cause still makes the test fail more often.

// countCauses returns how many of the last forced goroutine switches in a failing run are confirmed
// to cause the failure. It works backwards and stops at the first unconfirmed switch, because the
// failure then depends on later random numbers, so no earlier switch could be confirmed.
func (s *shrinker) countCauses(ctx context.Context, switches []Switch) (causes int, err error) {
	for i, one := range slices.Backward(switches) {
		if causes == maxSwitches || s.runs >= 2*s.options.Shrink && causes > 0 {
			break
		}
		without := slices.Concat(switches[:i], switches[i+1:])
		if is, err := s.isCause(ctx, one.position(), s.allowing(switches), s.allowing(without)); !is {
			return causes, err
		}
		causes++
	}
	return causes, nil
}

// isCause reports whether the scheduling difference between two run configurations causes the
// failure. It runs both repeatedly, varying the program's random numbers from position at onwards,
// and compares how often they fail. Both must produce identical runs up to that position.
func (s *shrinker) isCause(ctx context.Context, at position, failing, other plan) (bool, error) {
	const (
		maxSalts    = 16
		giveUpAfter = 6 // number of attempts after which we give up if the failure has never recurred
	)
	failing.saltFrom = at
	other.saltFrom = at
	var with, without int // number of failures for each plan
	for salt := range maxSalts {
		failing.salt = salt
		other.salt = salt
		first, err := s.attempt(ctx, failing)
		if err != nil {
			return false, err
		}
		second, err := s.attempt(ctx, other)
		if err != nil {
			return false, err
		}
		if s.fails(first) {
			with++
		}
		if s.fails(second) {
			without++
		}
		switch {
		case !first.salted && !second.salted: // the program uses no random numbers after this position
			return with > without, nil
		case isClearlyMore(with, without):
			return true, nil
		case with == 0 && salt+1 == giveUpAfter || !isClearlyMore(with+maxSalts-salt-1, without):
			return false, nil
		}
	}
	return false, nil
}

// isClearlyMore reports whether failures is significantly greater than others, where both are
// failure counts from the same number of runs. If the two series are equally likely to fail, this
// threshold limits the false positive rate of isCause to about 5%.
func isClearlyMore(failures, others int) bool { return failures >= 5+2*others }

// findOrder tries to explain a failure that was not caused by preempting a goroutine. It looks for
// two goroutines that were runnable at the same time and whose order determines the outcome. It
// returns nil if it finds no such pair.
func (s *shrinker) findOrder(ctx context.Context) (*Switch, error) {
	p := s.allowing(s.switches)
	p.trace = traceChoices
	run, err := s.attempt(ctx, p)
	if err != nil || !s.fails(run) || len(run.switches) == 0 {
		return nil, err
	}
	choices := run.switches
	reversed := func(from int) plan {
		p := s.allowing(s.switches)
		if from < len(choices) {
			p.reverseFrom = choices[from].position()
		}
		return p
	}
	kept, err := s.bisect(ctx, len(choices), reversed)
	if err != nil || kept == 0 {
		return nil, err
	}
	choice := choices[kept-1]
	if is, err := s.isCause(ctx, choice.position(), reversed(kept), reversed(kept-1)); !is {
		return nil, err
	}
	return new(s.shortened(choice)), nil
}
