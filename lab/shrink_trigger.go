package lab

import "quorumlab/sim"

// trigger returns the kind of event that broke an invariant, such as a type of message. If two
// runs break the same invariant at different kinds of events, they may show different bugs. It
// repeats the run to find out. The result is empty if no event broke an invariant.
func (r *Result) trigger() (event string) {
	if r.Failure.Judge != Inside {
		return ""
	}
	e := setUp(r.Scenario, r.Protocol, r.Seed)
	e.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
		switch e.Kind {
		case sim.Delivered:
			event = MessageName(e.Message)
		case sim.Expired:
			event = "a timer"
		case sim.Synced:
			event = "a sync"
		case sim.Started:
			event = "a start"
		}
	}))
	if e.run() == nil {
		return "" // it was found at the end
	}
	return event
}
