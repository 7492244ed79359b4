package lab

import "time"

// doneInterval is how often the driver is asked whether it is done.
const doneInterval = 100 * time.Millisecond

// advance lets some virtual time pass, at most up to a limit. It reports whether the run goes on.
func (s *simulation) advance(limit time.Duration) (more bool, failure error) {
	if s.world.Now() >= s.leg {
		if s.leg, more = s.nextLeg(); !more {
			return false, nil
		}
	}
	failure = s.pass(min(s.leg, limit))
	return failure == nil, failure
}

// nextLeg returns the time up to which the run goes on before it is asked again whether it is over.
func (s *simulation) nextLeg() (until time.Duration, more bool) {
	if s.reader == nil {
		until, more = s.clientsLeg()
		if more || !s.readsAtEnd {
			return until, more
		}
		s.reader = s.newFinalReader()
	}
	return s.finalLeg()
}

// clientsLeg is nextLeg before the final reads.
func (s *simulation) clientsLeg() (until time.Duration, more bool) {
	now, end := s.world.Now(), s.plan.length()+s.overtime
	switch {
	case now < s.plan.Duration:
		return s.untilCalm()
	case s.closing == 0 && now < end && !s.driver.Done():
		return min(end, now+doneInterval), true
	case s.closing == 0 && s.programsCheck():
		return now + doneInterval, true
	case s.closing == 0:
		s.closing = now + catchUpLimit
	}
	return now + doneInterval, s.catchingUp() && now < s.closing
}

// catchingUp reports whether a server or a membership change needs more time. A queue that is
// drained has shown that its servers work, so its run does not wait for a membership change.
func (s *simulation) catchingUp() bool {
	return s.pluggedIn() == nil && s.membershipStuck() != "" || s.notCaughtUp() != ""
}

// pass lets virtual time pass up to a moment. If the run reaches its branch, it changes.
func (s *simulation) pass(until time.Duration) error {
	b := s.plan.branch
	if b == nil || s.branched || until < time.Duration(b.At) {
		return s.world.Run(until)
	}
	if failure := s.world.Run(time.Duration(b.At) - 1); failure != nil {
		return failure
	}
	_, later := b.faults(s.planned)
	s.world.Branch(b.Seed, later)
	s.branched, s.draws = true, b.Seed
	return s.world.Run(until)
}
