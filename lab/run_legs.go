package lab

import "time"

// doneInterval is how often the driver is asked whether it is done.
const doneInterval = 100 * time.Millisecond

// advance lets some virtual time pass, at most up to a limit. It reports whether the run goes on.
func (e *simulation) advance(limit time.Duration) (more bool, failure error) {
	if e.world.Now() >= e.leg {
		if e.leg, more = e.nextLeg(); !more {
			return false, nil
		}
	}
	failure = e.pass(min(e.leg, limit))
	return failure == nil, failure
}

// nextLeg returns the time up to which the run goes on before it is asked again whether it is over.
func (e *simulation) nextLeg() (until time.Duration, more bool) {
	if e.reader == nil {
		until, more = e.clientsLeg()
		if more || !e.readsAtEnd {
			return until, more
		}
		e.reader = e.newFinalReader()
	}
	return e.finalLeg()
}

// clientsLeg is nextLeg before the final reads.
func (e *simulation) clientsLeg() (until time.Duration, more bool) {
	now, end := e.world.Now(), e.plan.length()+e.overtime
	switch {
	case now < e.plan.Duration:
		return e.untilCalm()
	case e.closing == 0 && now < end && !e.driver.Done():
		return min(end, now+doneInterval), true
	case e.closing == 0 && e.programsCheck():
		return now + doneInterval, true
	case e.closing == 0:
		e.closing = now + catchUpLimit
	}
	return now + doneInterval, e.catchingUp() && now < e.closing
}

// catchingUp reports whether a server or a membership change needs more time. A queue that is
// drained has shown that its servers work, so its run does not wait for a membership change.
func (e *simulation) catchingUp() bool {
	return e.pluggedIn() == nil && e.membershipStuck() != "" || e.notCaughtUp() != ""
}

// pass lets virtual time pass up to a moment. If the run reaches its branch, it changes.
func (e *simulation) pass(until time.Duration) error {
	b := e.plan.branch
	if b == nil || e.branched || until < time.Duration(b.At) {
		return e.world.Run(until)
	}
	if failure := e.world.Run(time.Duration(b.At) - 1); failure != nil {
		return failure
	}
	_, later := b.faults(e.planned)
	e.world.Branch(b.Seed, later)
	e.branched, e.draws = true, b.Seed
	return e.world.Run(until)
}
