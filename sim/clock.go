package sim

import (
	"fmt"
	"math"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// clockRate describes how a clock deviates from virtual time.
type clockRate struct {
	skew  int64   // offset from virtual time, in nanoseconds
	drift float64 // seconds gained per second
}

// steadyClock is the rate of a clock with no skew or drift.
var steadyClock = clockRate{}

// clock is a machine's local clock. It runs at a constant rate between changes.
type clock struct {
	rate  clockRate
	since int64 // virtual time of the last change
	base  int64 // clock reading at the last change
}

// read returns the clock's reading at virtual time now, which must not precede the clock's last
// change.
func (c *clock) read(now int64) int64 {
	if c.rate.drift == 0 {
		return c.base + (now - c.since)
	}
	return c.base + int64(math.Floor(float64(now-c.since)*(1+c.rate.drift)))
}

// never is the time returned by clock.when for a reading that the clock will not reach during any
// run.
const never = math.MaxInt64

// farFuture is a time, about 73 years, that is later than the end of any run. It is small enough
// that adding it to any time in a run cannot overflow an int64.
const farFuture = math.MaxInt64 / 4

// when returns the earliest virtual time, no earlier than now, at which the clock will have reached
// the given reading. It assumes that the clock's rate does not change.
func (c *clock) when(reading, now int64) int64 {
	if reading > farFuture {
		return never
	}
	ahead := reading - c.base
	if c.rate.drift == 0 {
		return max(now, c.since+ahead)
	}
	takes := float64(ahead) / (1 + c.rate.drift)
	if takes > farFuture {
		return never
	}
	at := max(now, c.since+int64(takes))
	for c.read(at) < reading { // correct for rounding in the division
		at++
	}
	return at
}

// clockNow returns the reading of the machine's clock.
func (m *machine) clockNow() int64 { return m.clock.read(m.world.now) }

// ClockError returns how far a machine's clock is ahead of virtual time. The result is negative if
// the clock is behind. It is intended for observers.
func (w *World) ClockError(id node.ID) time.Duration {
	if m := w.machine(id); m != nil {
		return time.Duration(m.clockNow() - w.now)
	}
	return 0
}

// when returns the virtual time at which the machine's clock will reach the given reading.
func (m *machine) when(reading int64) int64 { return m.clock.when(reading, m.world.now) }

// setClock changes the skew and drift of the machine's clock. Changing the skew shifts the current
// reading, whereas changing the drift does not.
func (m *machine) setClock(rate clockRate) {
	m.changeClock(rate, rate.skew-m.clock.rate.skew)
}

// jumpClock permanently shifts the machine's clock by the given number of nanoseconds.
func (m *machine) jumpClock(by int64) { m.changeClock(m.clock.rate, by) }

// changeClock sets the clock's rate, shifts its reading, and updates the timers that run on it. If
// a timer now expires before its pending event, a new event replaces the old one. If the timer
// expires later, it is rescheduled when the pending event fires, as it is after SetTimer. This
// prevents a clock that jumps back and forth from filling the queue with obsolete events.
func (m *machine) changeClock(rate clockRate, by int64) {
	now := m.world.now
	m.highest = max(m.highest, m.clock.read(now))
	m.clock = clock{rate: rate, since: now, base: m.clock.read(now) + by}
	m.disturbed = now + max(0, m.highest-m.clock.base)
	for name := range m.timers {
		t := &m.timers[name]
		if !t.armed || t.waiting {
			continue
		}
		if at := m.when(t.deadline); !t.pending || at < t.eventAt {
			m.scheduleExpiry(node.Timer(name), at)
		}
	}
}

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
	for _, m := range w.machines {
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
