package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// Restart crashes servers that have just sent a message of a given type, and lets them
// boot again. It hits them between a message and their next step, which a fault at a
// fixed time rarely does. The message is on its way; whether the server still remembers
// it depends on its disk.
type Restart struct {
	Span
	Target Target `json:"target"`
	// Types are names of message types, as in [Filter]. Empty means every message.
	Types string `json:"types,omitempty"`
	// Probability is the probability that a message causes a crash of its sender.
	Probability float64 `json:"probability"`
	// After is the time from the message to the crash.
	After Distribution `json:"after,omitzero"`
	// Length is the time until the server boots again. It boots at the latest when the
	// fault ends.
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
	what := "message"
	if f.Types != "" {
		what = f.Types
	}
	after := ""
	if !f.After.isZero() {
		after = fmt.Sprintf(" %v", f.After)
	}
	text := fmt.Sprintf("crash of %s%s after it sent a %s, with probability %g, for %v", f.Target, after, what, f.Probability, f.Length)
	if f.Rest > 0 {
		text += fmt.Sprintf(" and at least %v apart", f.Rest)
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

// restart is an active Restart.
type restart struct {
	fault     Restart
	world     *World
	tally     *tally
	targets   machineSet
	rule      rule
	draws     stream
	restUntil int64    // no crashes before this time, in nanoseconds
	down      *machine // the machine that is down, or nil
	over      bool
}

// causeRestarts lets the active faults react to a message on a link.
func (w *World) causeRestarts(l *link, kind int) {
	for _, r := range w.restarts {
		r.sent(l.from, l.to, kind)
	}
}

// sent decides whether a message causes a crash of its sender.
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
		strike() // with shuffled ties, the end of an instant may come before its beginning
		if r.down == from {
			r.strike(nil) // unless another machine crashed at the same instant
		}
	})
}

// strike crashes a machine. If it is nil, strike lets the last one boot.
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
