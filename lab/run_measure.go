package lab

import (
	"slices"

	"quorumlab/sim"
)

// MeasureChanged is like [Measure], but calls change to modify the world and the faults after the
// scenario has been resolved. Studies use it for control experiments, because it works regardless
// of how the faults were specified, and leaves derived values such as the run's duration and the
// client timeouts unchanged.
//
// Unlike Measure, it also sets the result's Messages field for a queue.
func MeasureChanged(
	s Scenario, p Protocol, seed uint64, change func(*sim.Config, *sim.Schedule), prepare func(*sim.World),
) (*Result, error) {
	planned, err := resolve(s, p, seed)
	if err != nil {
		return nil, err
	}
	changed := planned.withoutChecks()
	changed.expectations = nil
	changed.schedule = slices.Clone(changed.schedule)
	change(&changed.World, &changed.schedule)
	e := changed.setUp()
	prepare(e.world)
	if err := e.run(); err != nil {
		return nil, err
	}
	e.recorder.close()
	r := e.result()
	if e.pluggedIn() != nil {
		e.driver.check(r)
	}
	return r, nil
}

// Measure is like [Run], but skips all checks, which makes it much faster. It uses the same clients
// and faults as Run. Before the run starts, it calls prepare with the simulated world, so that the
// caller can observe it or schedule events.
//
// The result has no verdict. Measure returns an error if the scenario is invalid or a failure ends
// the run.
func Measure(s Scenario, p Protocol, seed uint64, prepare func(w *sim.World)) (*Result, error) {
	planned, err := resolve(s, p, seed)
	if err != nil {
		return nil, err
	}
	e := planned.withoutChecks().setUp()
	prepare(e.world)
	if err := e.run(); err != nil {
		return nil, err
	}
	e.recorder.close()
	return e.result(), nil
}
