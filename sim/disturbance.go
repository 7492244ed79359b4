package sim

import "fmt"

// Disturbance makes the network unreliable by losing, duplicating, reordering and corrupting
// messages with the given probabilities. These apply in addition to the probabilities configured in
// [Network].
type Disturbance struct {
	Span
	// Target selects the machines whose incoming and outgoing links are affected. If empty, every
	// link is affected.
	Target      Target  `json:"target,omitempty"`
	Loss        float64 `json:"loss,omitempty"`
	Duplication float64 `json:"duplication,omitempty"`
	Reordering  float64 `json:"reordering,omitempty"`
	Corruption  float64 `json:"corruption,omitempty"`
}

// Kind implements Fault.
func (Disturbance) Kind() string { return "disturbance" }

func (f Disturbance) traits() Traits {
	return Traits{Affects: PartLinks, DrawsMessages: true, Duplicates: f.Duplication > 0}
}

// Label implements Fault.
func (Disturbance) Label() string { return "unreliable network" }

func (f Disturbance) String() string {
	corruption := ""
	if f.Corruption != 0 {
		corruption = fmt.Sprintf(", corruption %g", f.Corruption)
	}
	return fmt.Sprintf("message loss %g, duplication %g, reordering %g%s on %s, %v",
		f.Loss, f.Duplication, f.Reordering, corruption, f.Target.links(), f.Span)
}

func (f Disturbance) validate() error {
	return allValid(f.Span.validate(), f.Target.validateOptional("target"),
		probability("loss", f.Loss), probability("duplication", f.Duplication),
		probability("reordering", f.Reordering), probability("corruption", f.Corruption))
}

func (f Disturbance) begin(w *World, s *stream) effect {
	return onLinksOf(w.resolveLinks(f.Target, s), func(c *linkCondition) {
		c.loss = either(c.loss, f.Loss)
		c.duplication = either(c.duplication, f.Duplication)
		c.reordering = either(c.reordering, f.Reordering)
		c.corruption = either(c.corruption, f.Corruption)
	})
}
