package seeded

import (
	"context"
	"slices"
)

// A failure may need a switch only because the switch changes which random numbers are drawn later, and so which
// message is lost a minute later. Such a switch explains nothing. This file tells it from a cause by an experiment:
// with other random numbers from the switch on, a cause still makes the test fail more often.

// countCauses returns how many of the last switches of a failing run are shown to be causes. The failure needs luck
// after the one before them, so earlier ones can't pass the experiment either.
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

// isCause reports whether the difference between a failing plan and another one causes the failure. Their runs are
// the same up to a position.
func (s *shrinker) isCause(ctx context.Context, at position, failing, other plan) (bool, error) {
	const (
		maxSalts    = 16
		giveUpAfter = 6 // salts without any failure
	)
	failing.saltFrom = at
	other.saltFrom = at
	var with, without int // failures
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
		case !first.salted && !second.salted: // the program draws no more numbers
			return with > without, nil
		case isClearlyMore(with, without):
			return true, nil
		case with == 0 && salt+1 == giveUpAfter || !isClearlyMore(with+maxSalts-salt-1, without):
			return false, nil
		}
	}
	return false, nil
}

// isClearlyMore compares the failures in two equally long series of runs. If both fail equally often, isCause is
// misled in at most about one case in twenty.
func isClearlyMore(failures, others int) bool { return failures >= 5+2*others }

// findOrder explains a failure that no switch causes. It looks for two goroutines that were ready at once, and
// whose order decides the test. It returns nil if it finds none.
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
