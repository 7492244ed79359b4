package sim

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Action instructs a playground client to perform an operation, such as publishing a message, or a
// server run by package programs to restart. The action is delivered as a message from the machine
// to itself, so it waits while the machine is paused. It has no effect if the machine is down or
// its handler lacks a TakesActions method.
type Action struct {
	Instant
	Target Target `json:"target"`
	// Do is a verb followed by its arguments, joined by "+", such as "publish+topic+order.new".
	Do string `json:"do"`
}

// Kind implements Fault.
func (Action) Kind() string { return "action" }

func (f Action) traits() Traits { return Traits{Affects: PartPower, Does: f.Do, Doer: f.Target} }

// Label implements Fault.
func (f Action) Label() string {
	return fmt.Sprintf("%s: %s", f.Target, strings.ReplaceAll(f.Do, "+", " "))
}

func (f Action) String() string { return fmt.Sprintf("%s, %v", f.Label(), f.Instant) }

func (f Action) validate() error {
	if f.Do == "" {
		return names.Errorf("do", "missing; want a verb and its arguments, such as publish+topic+order.new")
	}
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f Action) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	for _, m := range slices.Concat(w.servers, w.clients) {
		if _, takes := m.handler.(interface{ TakesActions() }); takes && targets.has(m) {
			m.Send(m.id, f)
			w.beginning.hit(m)
		}
	}
	return effect{}
}
