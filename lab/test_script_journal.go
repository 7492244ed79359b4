package lab

import (
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// HTML reports and traces are produced by repeating a run and observing its events. A test function
// cannot be called a second time, so a script records every action that it applies to the
// simulation in a journal, which can be replayed.

// act applies an action to the simulation and records it in the journal. The action must use only
// the Script that is passed to it, because a replay uses a different instance.
func (s *Script) act(action func(s *Script)) {
	s.journal = append(s.journal, action)
	action(s)
}

// act is like [Script.act], but passes the client to the action.
func (c *ScriptClient) act(action func(c *ScriptClient)) {
	index := c.number - 1
	c.script.act(func(s *Script) { action(s.clients[index]) })
}

// runUntil advances virtual time to end. It returns the failure that stopped the simulation, if
// any.
func (s *Script) runUntil(end time.Duration) (failure error) {
	s.t.Helper()
	s.pass(func() { failure = s.sim.world.Run(end) })
	s.journal = append(s.journal, func(s *Script) { _ = s.sim.world.Run(end) }) // the result already records any failure
	return failure
}

// stepWhile processes events for as long as the condition holds.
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

// repeat replays the journal in a new simulation and passes its events to w.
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

// addTimes fills in the time span of each scripted fault in begun, which was unknown when the fault
// started. The HTML report needs the spans to match these faults with those in the final schedule.
func (s *Script) addTimes(begun []Affected) {
	own := s.faults
	for i := range begun {
		if len(own) > 0 && own[0].fault == begun[i].Fault {
			begun[i].Fault = schedules.WithField(own[0].fault, "Span", own[0].span)
			own = own[1:]
		}
	}
}

// scriptFault is a fault that a script has injected.
type scriptFault struct {
	fault        sim.Fault
	span         sim.Span
	written      sim.Fault // the fault as written, before its roles were resolved
	missedLeader bool      // whether it targeted the leader when there was no leader
	isRest       bool      // whether it continues an outage that has ended for other machines
	end          func()    // ends the fault; nil after the fault has ended
}

// inject starts a fault in the simulation, and returns a function that ends it.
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
	f.span.End = max(sim.Duration(now), f.span.Start+1) // a span must not be empty
}

// schedule returns the scenario's faults, followed by the faults that the script has injected so
// far with their actual time spans.
func (s *Script) schedule() (all sim.Schedule) {
	all = append(all, s.sim.planned...)
	for _, f := range s.faults {
		all = append(all, schedules.WithField(f.fault, "Span", f.span))
	}
	return all
}
