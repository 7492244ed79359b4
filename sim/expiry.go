package sim

import (
	"fmt"

	"quorumlab/node"
)

// Expiry fires a machine's timer immediately, ahead of its deadline. It has no effect if the timer
// is not set.
type Expiry struct {
	Instant
	Target Target `json:"target"`
	// Timer is the timer's name, as reported by [node.TimerNamer], or its number. If empty, the
	// timer with the earliest deadline fires.
	Timer string `json:"timer,omitempty"`
}

// Kind implements Fault.
func (Expiry) Kind() string { return "expiry" }

func (Expiry) traits() Traits { return Traits{Affects: PartPower, OnlyHandlers: true} }

// Label implements Fault.
func (f Expiry) Label() string {
	if f.sendsRequest() {
		return fmt.Sprintf("%s sends a request", f.Target)
	}
	return fmt.Sprintf("%s on %s expires", f.what(), f.Target)
}

func (f Expiry) String() string {
	if f.sendsRequest() {
		return fmt.Sprintf("%v, %v", f.Label(), f.Instant)
	}
	return fmt.Sprintf("%s on %s expires early, %v", f.what(), f.Target.phrase(), f.Instant)
}

// sendsRequest reports whether the fault fires the next timer of a single, named client. Such a
// fault is described as making that client send a request.
func (f Expiry) sendsRequest() bool {
	id, named := f.Target.machine()
	return f.Timer == "" && named && id >= firstClient
}

func (f Expiry) what() string {
	if f.Timer == "" {
		return "next timer"
	}
	return f.Timer
}

func (f Expiry) validate() error {
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f Expiry) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	for _, m := range w.machines {
		if targets.has(m) && m.up && !m.healed {
			m.expireEarly(f.Timer)
		}
	}
	return effect{}
}

// expireEarly fires the named timer now. If name is empty, it fires the timer with the earliest
// deadline.
func (m *machine) expireEarly(name string) {
	next := -1
	for i := range m.timers {
		if t := &m.timers[i]; t.armed && !t.waiting && (name == "" || m.isTimer(name, node.Timer(i))) &&
			(next < 0 || t.deadline < m.timers[next].deadline) {
			next = i
		}
	}
	if next >= 0 {
		m.world.beginning.hit(m)
		m.disturbed = max(m.disturbed, m.world.now)
		m.timers[next].deadline = m.clockNow()
		m.scheduleExpiry(node.Timer(next), m.world.now)
	}
}

// isTimer reports whether text is the name or number of timer t.
func (m *machine) isTimer(text string, t node.Timer) bool {
	namer, ok := m.handler.(node.TimerNamer)
	return text == fmt.Sprint(t) || ok && text == namer.TimerName(t)
}
