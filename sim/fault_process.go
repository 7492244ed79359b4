package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Crash takes machines down, and reboots them when the fault ends. A crashed machine loses its
// memory and an arbitrary subset of its unsynced writes.
type Crash struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Crash) Kind() string { return "crash" }

func (f Crash) traits() Traits { return Traits{Affects: PartPower, Stops: f.Target} }

// Label implements Fault.
func (f Crash) Label() string { return fmt.Sprintf("%s down", f.Target) }

func (f Crash) String() string { return fmt.Sprintf("crash of %s, %v", f.Target.phrase(), f.Span) }

func (f Crash) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Crash) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.down = true })
}

// Pause suspends machines, like a long garbage collection or a frozen virtual machine. Nothing is
// lost: messages, completed syncs and expired timers accumulate in the inbox, and are handled when
// the fault ends. At that point, any messages from an unfinished handler call are sent, and a
// machine that was booting starts its handler. The process notices only that its clock has
// advanced.
type Pause struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Pause) Kind() string { return "pause" }

func (Pause) traits() Traits { return Traits{Affects: PartPower, Delays: true, Pauses: true} }

// Label implements Fault.
func (f Pause) Label() string { return fmt.Sprintf("%s paused", f.Target) }

func (f Pause) String() string { return fmt.Sprintf("pause of %s, %v", f.Target.phrase(), f.Span) }

func (f Pause) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Pause) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.paused = true })
}

// Pauses exists for Quorumlab's own packages. It returns the intervals during which a client was
// paused, in chronological order. If the client is still paused, the last interval has a zero End.
func (w *World) Pauses(client node.ID) []Span { return slices.Clone(w.known(client).pauses) }

// recordPause records the beginning or end of a client's pause. It does nothing for servers.
func (m *machine) recordPause() {
	now := Duration(m.world.Now())
	switch {
	case m.isServer():
	case m.condition.paused:
		m.pauses = append(m.pauses, Span{Start: now})
	default:
		m.pauses[len(m.pauses)-1].End = now
	}
}

// Restart crashes and reboots a server just after it has sent a message of a given type. This
// interrupts the server between sending the message and its next step, which a fault scheduled at a
// fixed time rarely does. The message is already in flight, but the server remembers sending it
// only if the corresponding state reached its disk.
type Restart struct {
	Span
	Target Target `json:"target"`
	// Types selects the message types, in the same format as [Filter.Types]. If empty, all messages
	// are selected.
	Types string `json:"types,omitempty"`
	// Probability is the probability that sending a selected message crashes the sender.
	Probability float64 `json:"probability"`
	// After is the delay between sending the message and the crash.
	After Distribution `json:"after,omitzero"`
	// Length is the time until the crashed server reboots. The server reboots earlier if the fault
	// ends first.
	Length Distribution `json:"length"`
	// Rest is the minimum time between a reboot and the next crash, so that servers can
	// recover.
	Rest Duration `json:"rest,omitempty"`
}

// Kind implements Fault.
func (Restart) Kind() string { return "restart" }

func (f Restart) traits() Traits {
	return Traits{Affects: PartPower, Stops: f.Target, Triggered: true, ByType: true}
}

// Label implements Fault.
func (Restart) Label() string { return "restarts" }

func (f Restart) String() string {
	what := "a message"
	if f.Types != "" {
		what = f.Types
	}
	after := ""
	if !f.After.isZero() {
		after = fmt.Sprintf(" %v", f.After)
	}
	text := fmt.Sprintf("crash of %s%s after sending %s, with probability %g, for %v",
		f.Target.phrase(), after, what, f.Probability, f.Length)
	if f.Rest > 0 {
		text += fmt.Sprintf(", with at least %v between crashes", f.Rest)
	}
	return fmt.Sprintf("%s, %v", text, f.Span)
}

func (f Restart) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"), probability("probability", f.Probability),
		named("after", f.After.Validate()), named("length", f.Length.Validate()), validTypes(f.Types))
	if err == nil && f.Rest < 0 {
		err = names.Errorf("rest", "%v is negative", f.Rest)
	}
	return err
}

func (f Restart) begin(w *World, s *stream) effect {
	r := &restart{fault: f, world: w, targets: w.resolve(f.Target, s), rule: rule{drop: f.Probability}}
	r.draws = *s
	r.tally = w.beginning
	r.tally.rule = &r.rule
	if f.Types != "" {
		r.rule.types = newTypeSet(f.Types)
	}
	w.restarts = append(w.restarts, r)
	return effect{machine: r.onMachine, end: func() {
		r.over = true
		w.restarts = slices.DeleteFunc(w.restarts, func(other *restart) bool { return other == r })
	}}
}

// restart is the state of an active Restart fault.
type restart struct {
	fault     Restart
	world     *World
	tally     *tally
	targets   machineSet
	rule      rule
	draws     stream
	restUntil int64    // earliest time at which a message can trigger another crash, in nanoseconds
	down      *machine // the machine that the fault is keeping down, or nil
	over      bool
}

// causeRestarts notifies the active Restart faults that a message was sent on link l.
func (w *World) causeRestarts(l *link, kind int) {
	for _, r := range w.restarts {
		r.sent(l.from, l.to, kind)
	}
}

// sent decides whether a message crashes its sender and, if so, schedules the crash and the reboot.
func (r *restart) sent(from, to *machine, kind int) {
	if from.healed || from == to || !r.targets.has(from) || r.world.now < r.restUntil || !r.rule.concerns(r.world, kind) {
		return
	}
	if !r.draws.chance(r.fault.Probability) {
		return
	}
	after, length := r.fault.After.sample(&r.draws), r.fault.Length.sample(&r.draws)
	r.restUntil = r.world.now + int64(after) + int64(length) + int64(r.fault.Rest)
	struck := false
	strike := func() {
		if !struck {
			struck = true
			r.strike(from)
		}
	}
	r.world.after(after, strike)
	r.world.after(after+length, func() {
		strike() // crash first if necessary, because ShuffleTies can order the reboot before a crash at the same instant
		if r.down == from {
			r.strike(nil) // reboot, unless the fault has since crashed another machine
		}
	})
}

// strike crashes m and releases the previously crashed machine, if any. If m is nil, it only
// releases the previous machine.
func (r *restart) strike(m *machine) {
	if !r.over {
		if m != nil {
			r.tally.stop(m)
		}
		r.down = m
		r.world.refreshMachines(anyMachine)
	}
}

func (r *restart) onMachine(m *machine, c *machineCondition) { c.down = c.down || m == r.down }
