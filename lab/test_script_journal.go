package lab

import (
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// Pages and traces repeat a run to see its events. A test's function can't be called again, so a script
// keeps a journal of everything that it does to the simulation.

// act changes the simulation. The action must use only the script that it gets, because a repetition has
// another one.
func (s *Script) act(action func(s *Script)) {
	s.journal = append(s.journal, action)
	action(s)
}

// act is [Script.act] for a client.
func (c *ScriptClient) act(action func(c *ScriptClient)) {
	index := c.number - 1
	c.script.act(func(s *Script) { action(s.clients[index]) })
}

// runUntil lets time pass, and returns the failure that has ended the simulation, if any.
func (s *Script) runUntil(end time.Duration) (failure error) {
	s.t.Helper()
	s.pass(func() { failure = s.sim.world.Run(end) })
	s.journal = append(s.journal, func(s *Script) { _ = s.sim.world.Run(end) }) // the result has the failure
	return failure
}

// stepWhile handles events while a condition holds.
func (s *Script) stepWhile(holds func() bool) {
	s.t.Helper()
	steps := 0
	s.pass(func() {
		for holds() && s.sim.world.Step() {
			steps++
		}
	})
	s.journal = append(s.journal, func(s *Script) {
		for range steps {
			s.sim.world.Step()
		}
	})
}

// repeat repeats the run under a watcher.
func (s *Script) repeat(w watcher) {
	machines := &machineTap{}
	again := s.plan.newScript(s.t)
	again.start(machines.tapped(*s.plan), s.sim.planned)
	s.addFigure(again)
	again.sim.observe(w, machines)
	for _, action := range s.journal {
		action(again)
	}
	if part, ok := w.(*CloseUp); ok {
		s.addTimes(part.Affected)
	}
}

// addTimes gives faults the times that they have in the schedule, where a page looks them up.
func (s *Script) addTimes(begun []Affected) {
	own := s.faults
	for i := range begun {
		if len(own) > 0 && own[0].fault == begun[i].Fault {
			begun[i].Fault = schedules.WithField(own[0].fault, "Span", own[0].span)
			own = own[1:]
		}
	}
}

// scriptFault is a fault that a script has begun.
type scriptFault struct {
	fault        sim.Fault
	span         sim.Span
	written      sim.Fault // with the roles that the script has named
	missedLeader bool      // it is aimed at the leader, and there was none
	isRest       bool      // it continues an outage that has ended for other machines
	end          func()    // nil once it has ended
}

// inject begins a fault in the simulation, and returns a function that ends it.
func (s *Script) inject(f sim.Fault, isRest bool) (end func()) {
	index := len(s.faults)
	s.act(func(s *Script) {
		s.faults = append(s.faults, scriptFault{fault: f, written: f, span: sim.Between(s.Now(), 0), isRest: isRest, end: s.sim.world.Begin(f)})
	})
	return func() {
		s.act(func(s *Script) { s.faults[index].endAt(s.Now()) })
	}
}

func (f *scriptFault) endAt(now time.Duration) {
	if f.end == nil {
		return
	}
	f.end()
	f.end = nil
	f.span.End = max(sim.Duration(now), f.span.Start+1) // a span can't be empty
}

// schedule returns all faults so far, with the times at which they happened.
func (s *Script) schedule() (all sim.Schedule) {
	all = append(all, s.sim.planned...)
	for _, f := range s.faults {
		all = append(all, schedules.WithField(f.fault, "Span", f.span))
	}
	return all
}
