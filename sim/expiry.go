package sim

import (
	"fmt"

	"quorumlab/node"
)

// Expiry makes a timer expire now, before its time. It does nothing if the timer is not set.
type Expiry struct {
	Instant
	Target Target `json:"target"`
	// Timer is the name that the protocol gives the timer, see node.TimerNamer, or its number.
	// Empty means the one that would expire next.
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
	return fmt.Sprintf("%s of %s expires", f.what(), f.Target)
}

func (f Expiry) String() string {
	if f.sendsRequest() {
		return fmt.Sprintf("%v, %v", f.Label(), f.Instant)
	}
	return fmt.Sprintf("%s of %s expires early, %v", f.what(), f.Target, f.Instant)
}

// sendsRequest reports whether the fault makes a client send a request: its next timer is for that.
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

// expireEarly makes the timer with a name expire now, or for an empty name the next one.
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

// isTimer reports whether a text is the name or the number of a timer.
func (m *machine) isTimer(text string, t node.Timer) bool {
	namer, ok := m.handler.(node.TimerNamer)
	return text == fmt.Sprint(t) || ok && text == namer.TimerName(t)
}
