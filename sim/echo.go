package sim

import "fmt"

// Echo delivers a duplicate of a message long after the original, as if the copy had been stuck in
// a queue or had taken a much longer route. By the time the duplicate arrives, it is stale.
type Echo struct {
	Span
	// Target selects the machines whose incoming and outgoing links are affected. If empty, every
	// link is affected.
	Target Target `json:"target,omitempty"`
	// Probability is the probability that a message is delivered twice.
	Probability float64 `json:"probability"`
	// Delay is added to the latency of the second copy.
	Delay Distribution `json:"delay"`
}

// Kind implements Fault.
func (Echo) Kind() string { return "echo" }

func (Echo) traits() Traits { return Traits{Affects: PartLinks, Duplicates: true, DrawsMessages: true} }

// Label implements Fault.
func (Echo) Label() string { return "delayed duplicates" }

func (f Echo) String() string {
	return fmt.Sprintf("messages on %s are duplicated with probability %g, and the copy arrives %v later, %v", f.Target.links(), f.Probability, f.Delay, f.Span)
}

func (f Echo) validate() error {
	return allValid(f.Span.validate(), f.Target.validateOptional("target"),
		probability("probability", f.Probability), named("delay", f.Delay.Validate()))
}

func (f Echo) begin(w *World, s *stream) effect {
	targets := w.resolveLinks(f.Target, s)
	again := rule{echo: f.Probability, late: f.Delay, seed: s.Uint64()}
	return onLinksOf(targets, again.addTo)
}

// echoes schedules any delayed duplicates of a message that the active faults on its link call for.
func (w *World) echoes(l *link, slot uint32, draw stream, leaves int64, kind int) {
	// arrival time without the duplicate's extra delay; computed once, because that consults every
	// fault on the link
	arrives := int64(-1)
	for r := l.rules; r != nil; r = r.next {
		late, again := r.echoes(draw)
		if !again {
			continue
		}
		if arrives < 0 {
			arrives = leaves + l.delay(w, draw, kind)
		}
		w.sendCopy(w.queue.slab[slot], arrives+late)
	}
}

// sendCopy schedules the arrival of a copy of a message.
func (w *World) sendCopy(e event, arrives int64) {
	w.stats.MessagesDuplicated++
	e.duplicate, e.corrupt = true, false
	w.queue.schedule(w.now, e.link.arrivesAt(arrives), e)
}
