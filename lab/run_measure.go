package lab

import (
	"slices"

	"quorumlab/sim"
)

// MeasureChanged is [Measure] for the control experiments of a study. The function change edits the world and the
// faults after the scenario has been resolved. So it doesn't matter how the faults were written, and all that follows
// from them stays the same, such as the length of the run and the timeouts of clients.
//
// Unlike that of Measure, the result has the Messages of a queue.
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

// Measure runs a protocol through a scenario as Run does, with the same clients and faults, but
// without checkers. That takes a fraction of the time. Before the run begins, prepare gets its
// world, to observe it or to schedule events.
//
// It returns the error that ended the run, if there is one. The result has no verdict.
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
