package explore

import (
	"slices"
	"time"

	"quorumlab/node"
)

// world is a system in one state.
type world struct {
	system   *System
	judge    Judge
	machines []*machine
	inFlight []letter // under way

	immediate []Letter // messages that arrive before this step ends
	arrived   []Letter // those that have arrived

	timeouts, crashes, duplicates int // how many more may happen

	failure error // the first one

	// These are used with System.Exchanges.
	now      time.Duration // the time on all clocks
	past     []letter      // messages that have arrived or were lost
	slowDisk node.ID       // the machine whose syncs don't end
	messages uint64        // sent so far
}

// letter is a Letter with its hash.
type letter struct {
	Letter
	hash        uint64
	number      uint64 // counts messages, for an emitter
	isDuplicate bool   // it has arrived before
}

// newWorld returns the system in its first state, after all machines have booted.
func newWorld(s *System) *world {
	w := &world{
		system: s, judge: s.Judge(),
		timeouts: s.Timeouts, crashes: s.Crashes, duplicates: s.Duplicates,
	}
	for i := range s.Machines {
		w.machines = append(w.machines, newMachine(w, node.ID(i+1)))
	}
	for _, l := range s.Letters {
		w.inFlight = append(w.inFlight, letter{Letter: l, hash: hashOf(l.Message)})
	}
	for _, m := range w.machines {
		m.boot()
	}
	if s.Exchanges {
		w.settle(stepFaults{})
	}
	w.deliver()
	return w
}

// fail records the first failure.
func (w *world) fail(err error) {
	if w.failure == nil {
		w.failure = err
	}
}

// send puts a message under way. If its receiver is no machine of the system, only the
// checker sees it.
func (w *world) send(l Letter) {
	w.fail(w.judge.Sent(l))
	toClient := l.To < 1 || int(l.To) > len(w.machines)
	if w.system.Exchanges {
		w.enqueue(l, toClient)
		return
	}
	switch {
	case toClient:
	case w.system.Immediate != nil && w.system.Immediate(l):
		w.immediate = append(w.immediate, l)
	default:
		w.inFlight = append(w.inFlight, letter{Letter: l, hash: hashOf(l.Message)})
	}
}

// deliver delivers all immediate messages in the order in which they were sent.
func (w *world) deliver() {
	w.arrived = nil
	for len(w.immediate) > 0 && w.failure == nil {
		l := w.immediate[0]
		w.immediate = w.immediate[1:]
		if m := w.machine(l.To); m.Handler != nil {
			m.call(func() { m.Handler.Receive(l.From, l.Message) })
			w.arrived = append(w.arrived, l)
		}
	}
}

func (w *world) machine(id node.ID) *machine { return w.machines[id-1] }

// steps returns all possible next steps, without duplicates.
func (w *world) steps() []Step {
	if w.failure != nil {
		return nil
	}
	if w.system.Exchanges {
		return w.exchanges()
	}
	var all []Step
	add := func(s Step) {
		if !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	for _, l := range w.inFlight {
		if w.machine(l.To).Handler == nil {
			continue
		}
		s := Step{kind: delivery, machine: l.To, from: l.From, message: l.hash}
		add(s)
		if w.duplicates > 0 {
			s.kind = duplicate
			add(s)
		}
	}
	for _, m := range w.machines {
		if m.Handler == nil {
			add(Step{kind: restart, machine: m.ID()})
			continue
		}
		for _, a := range m.earliestTimers() {
			if a.NoDelay || w.timeouts > 0 {
				add(Step{kind: expiry, machine: m.ID(), timer: a.ID})
			}
		}
		if m.Storage.Syncs() > 0 {
			add(Step{kind: synced, machine: m.ID()})
		}
		if w.crashes > 0 {
			add(Step{kind: forgetCrash, machine: m.ID()})
			if m.Storage.Dirty() {
				add(Step{kind: keepCrash, machine: m.ID()})
			}
		}
	}
	return all
}

// find returns the message that a step delivers.
func (w *world) find(s Step) (l letter, index int) {
	index = slices.IndexFunc(w.inFlight, func(l letter) bool {
		return l.To == s.machine && l.From == s.from && l.hash == s.message
	})
	if index < 0 {
		return letter{}, index
	}
	return w.inFlight[index], index
}

// take executes a step, which must be one of steps.
func (w *world) take(s Step) {
	if w.system.Exchanges {
		w.exchange(s)
		return
	}
	m := w.machine(s.machine)
	switch s.kind {
	case delivery, duplicate:
		l, index := w.find(s)
		if s.kind == duplicate {
			w.duplicates--
		} else {
			w.inFlight = slices.Delete(w.inFlight, index, index+1)
		}
		m.call(func() { m.Handler.Receive(l.From, l.Message) })
	case expiry:
		if !m.Pending(s.timer).NoDelay {
			w.timeouts--
		}
		m.expire(s.timer)
	case synced:
		m.call(m.EndSync)
	case forgetCrash:
		w.crashes--
		m.Crash()
	case keepCrash:
		w.crashes--
		m.Kill()
	case restart:
		m.boot()
	}
	w.deliver()
}
