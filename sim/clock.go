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
	skew  int64   // nanoseconds ahead
	drift float64 // seconds gained per second
}

// steadyClock follows virtual time.
var steadyClock = clockRate{}

// clock is the clock of a machine. Since its last change it runs at a constant rate.
type clock struct {
	rate  clockRate
	since int64 // virtual time of the last change
	base  int64 // the reading at that time
}

// read returns the reading at a virtual time, which must not be before the last change.
func (c *clock) read(now int64) int64 {
	if c.rate.drift == 0 {
		return c.base + (now - c.since)
	}
	return c.base + int64(math.Floor(float64(now-c.since)*(1+c.rate.drift)))
}

// never is returned by when if the clock doesn't show the reading during any run.
const never = math.MaxInt64

// farFuture is later than the end of any run: 73 years. It is far enough below the limit
// of int64 that adding it to a time of a run doesn't overflow.
const farFuture = math.MaxInt64 / 4

// when returns the first virtual time, not before now, at which the clock shows at
// least the given reading. It assumes that the rate stays the same.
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
	for c.read(at) < reading { // because division rounds
		at++
	}
	return at
}

// clockNow returns the reading of the machine's clock.
func (m *machine) clockNow() int64 { return m.clock.read(m.world.now) }

// ClockError returns how far the clock of a machine is ahead of virtual time, for
// observers. It is negative if the clock is behind.
func (w *World) ClockError(id node.ID) time.Duration {
	if m := w.machine(id); m != nil {
		return time.Duration(m.clockNow() - w.now)
	}
	return 0
}

// when returns the virtual time at which the machine's clock shows a reading.
func (m *machine) when(reading int64) int64 { return m.clock.when(reading, m.world.now) }

// setClock changes the rate of the machine's clock. A change of skew changes the
// current reading, a change of drift doesn't.
func (m *machine) setClock(rate clockRate) {
	m.changeClock(rate, rate.skew-m.clock.rate.skew)
}

// jumpClock changes the reading of the machine's clock permanently.
func (m *machine) jumpClock(by int64) { m.changeClock(m.clock.rate, by) }

// changeClock changes the rate and the reading. Timers run on this clock. If a timer
// now expires before its pending event, a new event replaces the old one. If it expires
// later, it is rescheduled when the pending event fires, as after SetTimer. A clock
// that jumps back and forth therefore doesn't fill the queue with obsolete events.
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

// ClockSkew changes the reading of clocks while it lasts.
type ClockSkew struct {
	Span
	Target Target   `json:"target"`
	By     Duration `json:"by"` // positive: ahead; negative: behind
}

// Kind implements Fault.
func (ClockSkew) Kind() string { return "clock-skew" }

func (ClockSkew) traits() Traits { return Traits{Affects: PartClock} }

// Label implements Fault.
func (f ClockSkew) Label() string { return fmt.Sprintf("clock of %s off", f.Target) }

func (f ClockSkew) String() string {
	return fmt.Sprintf("clock of %s off by %v, %v", f.Target, f.By, f.Span)
}

func (f ClockSkew) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), validateClockOffset(f.By))
}

// validateClockOffset checks the deviation of a clock. The limit of a year keeps the sum of several
// faults within 64 bits.
func validateClockOffset(by Duration) error {
	const year = Duration(365 * 24 * time.Hour)
	switch {
	case by == 0:
		return names.Errorf("by", "missing, or zero")
	case by < -year || by > year:
		return names.Errorf("by", "%v is more than a year", by)
	}
	return nil
}

func (f ClockSkew) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.clock.skew += int64(f.By) })
}

// ClockDrift makes clocks run too fast or too slowly. When it ends, they keep the
// deviation that they have reached.
type ClockDrift struct {
	Span
	Target Target `json:"target"`
	// Rate is the number of seconds that a clock gains per second: 0.01 is one per cent
	// too fast, -0.5 is half as fast.
	Rate float64 `json:"rate"`
}

// Kind implements Fault.
func (ClockDrift) Kind() string { return "clock-drift" }

func (ClockDrift) traits() Traits { return Traits{Affects: PartClock} }

// Label implements Fault.
func (f ClockDrift) Label() string { return fmt.Sprintf("clock of %s drifts", f.Target) }

func (f ClockDrift) String() string {
	return fmt.Sprintf("clock of %s gains %g s/s, %v", f.Target, f.Rate, f.Span)
}

func (f ClockDrift) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"))
	switch {
	case err != nil:
		return err
	case f.Rate == 0:
		return names.Errorf("rate", "missing, or zero")
	case !(f.Rate >= -0.9 && f.Rate <= 10):
		return names.Errorf("rate", "%v is not between -0.9 and 10", f.Rate)
	}
	return nil
}

func (f ClockDrift) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		// The conversion prevents the compiler from fusing the product with the
		// subtraction, which some processors round differently. The bounds matter if
		// several faults add up.
		drift := float64((1+c.clock.drift)*(1+f.Rate)) - 1
		c.clock.drift = min(max(drift, -0.999), 1000)
	})
}

// ClockJump moves clocks forwards or backwards, permanently.
type ClockJump struct {
	Instant
	Target Target   `json:"target"`
	By     Duration `json:"by"`
}

// Kind implements Fault.
func (ClockJump) Kind() string { return "clock-jump" }

func (ClockJump) traits() Traits { return Traits{Affects: PartClock} }

// Label implements Fault.
func (f ClockJump) Label() string { return fmt.Sprintf("clock of %s jumps", f.Target) }

func (f ClockJump) String() string {
	return fmt.Sprintf("clock of %s jumps by %v, %v", f.Target, f.By, f.Instant)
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

// ClockStrobe makes clocks jump back and forth between the right time and a wrong one.
type ClockStrobe struct {
	Span
	Target Target   `json:"target"`
	By     Duration `json:"by"`
	Every  Duration `json:"every"` // between jumps
}

// Kind implements Fault.
func (ClockStrobe) Kind() string { return "clock-strobe" }

func (ClockStrobe) traits() Traits { return Traits{Affects: PartClock} }

// Label implements Fault.
func (f ClockStrobe) Label() string { return fmt.Sprintf("clock of %s strobes", f.Target) }

func (f ClockStrobe) String() string {
	return fmt.Sprintf("clock of %s strobes by %v every %v, %v", f.Target, f.By, f.Every, f.Span)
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
