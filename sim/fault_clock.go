package sim

import (
	"fmt"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// ClockSkew shifts the targets' clocks by a fixed offset while the fault is active.
type ClockSkew struct {
	Span
	Target Target   `json:"target"`
	By     Duration `json:"by"` // positive to set the clock ahead, negative to set it back
}

// Kind implements Fault.
func (ClockSkew) Kind() string { return "clock-skew" }

func (ClockSkew) traits() Traits { return Traits{Affects: PartClock, MayBeIgnored: true} }

// Label implements Fault.
func (f ClockSkew) Label() string { return fmt.Sprintf("clock skew on %s", f.Target) }

func (f ClockSkew) String() string {
	return fmt.Sprintf("clock skew of %v on %s, %v", f.By, f.Target.phrase(), f.Span)
}

func (f ClockSkew) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), validateClockOffset(f.By))
}

// validateClockOffset checks the offset of a clock fault. Offsets are limited to one year so that
// the sum of multiple faults cannot overflow.
func validateClockOffset(by Duration) error {
	const year = Duration(365 * 24 * time.Hour)
	switch {
	case by == 0:
		return names.Errorf("by", "missing or zero")
	case by < -year || by > year:
		return names.Errorf("by", "%v is more than a year", by)
	}
	return nil
}

func (f ClockSkew) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.clock.skew += int64(f.By) })
}

// ClockDrift makes the targets' clocks run too fast or too slowly. The accumulated error remains
// after the fault ends.
type ClockDrift struct {
	Span
	Target Target `json:"target"`
	// Rate is the number of seconds that a clock gains per second. For example, 0.01 makes it run
	// 1% too fast, and -0.5 makes it run at half speed.
	Rate float64 `json:"rate"`
}

// Kind implements Fault.
func (ClockDrift) Kind() string { return "clock-drift" }

func (ClockDrift) traits() Traits { return Traits{Affects: PartClock, MayBeIgnored: true} }

// Label implements Fault.
func (f ClockDrift) Label() string { return fmt.Sprintf("clock drift on %s", f.Target) }

func (f ClockDrift) String() string {
	return fmt.Sprintf("clock drift of %g s/s on %s, %v", f.Rate, f.Target.phrase(), f.Span)
}

func (f ClockDrift) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"))
	switch {
	case err != nil:
		return err
	case f.Rate == 0:
		return names.Errorf("rate", "missing or zero")
	case !(f.Rate >= -0.9 && f.Rate <= 10):
		return names.Errorf("rate", "%v is not between -0.9 and 10", f.Rate)
	}
	return nil
}

func (f ClockDrift) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		// The float64 conversion prevents the compiler from fusing the multiplication and
		// subtraction, which would round differently on some processors. The drift is clamped
		// because overlapping faults multiply the clock's rate.
		drift := float64((1+c.clock.drift)*(1+f.Rate)) - 1
		c.clock.drift = min(max(drift, -0.999), 1000)
	})
}

// ClockJump permanently moves the targets' clocks forwards or backwards.
type ClockJump struct {
	Instant
	Target Target   `json:"target"`
	By     Duration `json:"by"`
}

// Kind implements Fault.
func (ClockJump) Kind() string { return "clock-jump" }

func (ClockJump) traits() Traits { return Traits{Affects: PartClock, MayBeIgnored: true} }

// Label implements Fault.
func (f ClockJump) Label() string { return fmt.Sprintf("clock jump on %s", f.Target) }

func (f ClockJump) String() string {
	return fmt.Sprintf("clock jump of %v on %s, %v", f.By, f.Target.phrase(), f.Instant)
}

func (f ClockJump) validate() error {
	return allValid(f.Instant.validate(), f.Target.validate("target"), validateClockOffset(f.By))
}

func (f ClockJump) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	for _, m := range w.reached() {
		if targets.has(m) && !m.healed {
			m.jumpClock(int64(f.By))
			w.beginning.hit(m)
		}
	}
	return effect{}
}

// ClockStrobe makes the targets' clocks jump back and forth between the correct time and an
// incorrect time.
type ClockStrobe struct {
	Span
	Target Target   `json:"target"`
	By     Duration `json:"by"`
	Every  Duration `json:"every"` // interval between jumps
}

// Kind implements Fault.
func (ClockStrobe) Kind() string { return "clock-strobe" }

func (ClockStrobe) traits() Traits { return Traits{Affects: PartClock, MayBeIgnored: true} }

// Label implements Fault.
func (f ClockStrobe) Label() string { return fmt.Sprintf("clock strobe on %s", f.Target) }

func (f ClockStrobe) String() string {
	return fmt.Sprintf("clock on %s jumps back and forth by %v every %v, %v", f.Target.phrase(), f.By, f.Every, f.Span)
}

func (f ClockStrobe) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"), validateClockOffset(f.By))
	if err == nil {
		err = validateInterval("every", f.Every)
	}
	return err
}

func (f ClockStrobe) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	wrong := w.alternate(time.Duration(f.Every), func() { w.refreshMachines(targets.has) })
	e := onMachines(targets, func(c *machineCondition) {
		if wrong.on {
			c.clock.skew += int64(f.By)
		}
	})
	e.end = wrong.stop
	return e
}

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
	for _, m := range w.reached() {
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
		t := &m.timers[i]
		if !t.armed || t.waiting {
			continue
		}
		if name != "" && !m.isTimer(name, node.Timer(i)) {
			continue
		}
		if next < 0 || t.deadline < m.timers[next].deadline {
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
	if text == fmt.Sprint(t) {
		return true
	}
	namer, ok := m.handler.(node.TimerNamer)
	return ok && text == namer.TimerName(t)
}
