package lab

import "time"

// doneInterval is the virtual time between polls of the driver's Done method.
const doneInterval = 100 * time.Millisecond

// advance runs the simulation until the next check for whether the run has finished, or until
// virtual time reaches limit. It reports whether the run should continue.
func (s *simulation) advance(limit time.Duration) (more bool, failure error) {
	if s.world.Now() >= s.leg {
		if s.leg, more = s.nextLeg(); !more {
			return false, nil
		}
	}
	failure = s.pass(min(s.leg, limit))
	return failure == nil, failure
}

// nextLeg returns the next time at which to check whether the run has finished. It returns false if
// the run has already finished.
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

// clientsLeg returns the next time at which to check whether the clients have finished and the
// servers have caught up. It returns false once they have, or once their time is up.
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

// catchingUp reports whether a lagging server or a pending membership change needs more time. Runs
// with a custom driver do not wait for membership changes, because a drained queue already shows
// that its servers work.
func (s *simulation) catchingUp() bool {
	return s.pluggedIn() == nil && s.membershipStuck() != "" || s.notCaughtUp() != ""
}

// pass runs the simulation until the given virtual time. If the run is meant to diverge from the
// original on the way, as in the search for a failure's cause, pass switches to the new seed and
// faults at that point.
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
