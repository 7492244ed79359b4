package sim

import "fmt"

// Clog holds back messages in one direction until the fault ends. Messages sent while the link is
// clogged depart when the fault ends. Messages that were already in flight, and would have arrived
// during the fault, arrive when it ends. No messages are lost unless the link is also partitioned.
type Clog struct {
	Span
	From Target `json:"from"`
	To   Target `json:"to"`
}

// Kind implements Fault.
func (Clog) Kind() string { return "clog" }

func (Clog) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (f Clog) Label() string { return fmt.Sprintf("%s to %s clogged", f.From, f.To) }

func (f Clog) String() string {
	return fmt.Sprintf("messages from %s to %s held back, %v", f.From.phrase(), f.To.phrase(), f.Span)
}

func (f Clog) validate() error {
	return allValid(f.Span.validate(), f.From.validate("from"), f.To.validate("to"))
}

func (f Clog) begin(w *World, s *stream) effect {
	senders, receivers := w.resolve(f.From, s), w.resolve(f.To, s)
	return effect{link: func(from, to *machine, c *linkCondition) {
		if senders.has(from) && receivers.has(to) {
			c.clogged = true
		}
	}}
}

// heldMessage is a message that is being held back until its link is no longer clogged.
type heldMessage struct {
	slot  uint32
	delay int64 // nanoseconds from the end of the clog until the message arrives
}

func (w *World) hold(slot uint32, delay int64) {
	w.stats.MessagesHeld++
	w.held = append(w.held, heldMessage{slot, delay})
}

// releaseHeld schedules the arrival of messages whose links are no longer clogged.
func (w *World) releaseHeld() {
	still := w.held[:0]
	for _, h := range w.held {
		e := &w.queue.slab[h.slot]
		w.update(e.link)
		if e.link.clogged {
			still = append(still, h)
			continue
		}
		e.link.disturbed = w.now
		w.queue.enqueue(w.now, e.link.arrivesAt(w.now+h.delay), h.slot)
	}
	w.held = still
}
