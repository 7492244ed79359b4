package sim

import "fmt"

// SlowNetwork increases the latency of messages.
type SlowNetwork struct {
	Span
	// Target selects the machines whose incoming and outgoing links are affected. If empty, every
	// link is affected.
	Target Target `json:"target,omitempty"`
	// Latency is added to the latency of each message.
	Latency Distribution `json:"latency"`
}

// Kind implements Fault.
func (SlowNetwork) Kind() string { return "slow-network" }

func (SlowNetwork) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (SlowNetwork) Label() string { return "slow network" }

func (f SlowNetwork) String() string {
	return fmt.Sprintf("extra latency of %v on %s, %v", f.Latency, f.Target.links(), f.Span)
}

func (f SlowNetwork) validate() error {
	return allValid(f.Span.validate(), f.Target.validateOptional("target"), named("latency", f.Latency.Validate()))
}

func (f SlowNetwork) begin(w *World, s *stream) effect {
	targets := w.resolveLinks(f.Target, s)
	slower := rule{delay: f.Latency, seed: s.Uint64()}
	return onLinksOf(targets, slower.addTo)
}
