package sim

import (
	"fmt"
	"time"
)

// Stragglers delivers a copy of an old message immediately before or after a new message to the
// same server. The old message may have been lost originally, and may come from a different sender.
// This forces the server to distinguish stale messages from current ones, a coincidence that the
// random delays of [Echo] rarely produce. Clients are not affected.
type Stragglers struct {
	Span
	// Probability is the probability that a new message is accompanied by an old one.
	Probability float64 `json:"probability"`
	// Among is the number of most recent messages of each type from which the old message is
	// chosen. If zero, all messages since the fault began are candidates.
	Among int `json:"among,omitempty"`
	// AnyType chooses the old message's type at random, so that rare types are replayed as often as
	// common ones. If false, the old message has the same type as the new message.
	AnyType bool `json:"anyType,omitempty"`
	// Limit is the maximum total number of copies. If zero, there is no limit. Replies to copies
	// can trigger more copies, so without a limit, traffic can grow exponentially even in a correct
	// protocol.
	Limit int `json:"limit,omitempty"`
}

// Kind implements Fault.
func (Stragglers) Kind() string { return "stragglers" }

func (Stragglers) traits() Traits {
	return Traits{Affects: PartLinks, Duplicates: true, DrawsMessages: true, OnlyHandlers: true}
}

// Label implements Fault.
func (Stragglers) Label() string { return "stale messages" }

func (f Stragglers) String() string {
	old := "an old message"
	if f.Among > 0 {
		old += fmt.Sprintf(" (one of the last %d)", f.Among)
	}
	kind := "the same"
	if f.AnyType {
		kind = "any"
	}
	text := fmt.Sprintf("%s of %s type is replayed alongside a new message with probability %g", old, kind, f.Probability)
	if f.Limit > 0 {
		text += fmt.Sprintf(", up to a limit of %d", f.Limit)
	}
	return fmt.Sprintf("%s, %v", text, f.Span)
}

func (f Stragglers) validate() error {
	return allValid(f.Span.validate(), probability("probability", f.Probability),
		notNegative("among", f.Among), notNegative("limit", f.Limit))
}

func (f Stragglers) begin(w *World, s *stream) effect {
	active := &stragglers{fault: f, world: w}
	active.rule = rule{seed: s.Uint64(), sent: active.sent}
	return active.rule.betweenServers()
}

// stragglers is the state of an active Stragglers fault.
type stragglers struct {
	fault  Stragglers
	world  *World
	rule   rule
	past   byMachineAndType[[]event] // earlier messages, by receiver and type
	copies int
}

// sent records an outgoing message, and may replay an old message alongside it.
func (s *stragglers) sent(m departing) (taken bool) {
	if s.fault.Limit > 0 && s.copies == s.fault.Limit {
		return false
	}
	s.copyOld(m)
	past := s.past.at(m.link.to, m.kind)
	*past = append(*past, s.world.queue.slab[m.slot])
	if s.fault.Among > 0 && len(*past) > s.fault.Among {
		*past = (*past)[1:]
	}
	return false
}

// copyOld randomly decides whether to replay an old message alongside m and, if so, chooses and
// schedules it.
func (s *stragglers) copyOld(m departing) {
	w := s.world
	draws := s.rule.draw(m.draw, ruleEcho)
	kind := m.kind
	if s.fault.AnyType {
		kind = draws.below(len(w.types))
	}
	past := *s.past.at(m.link.to, kind)
	if len(past) == 0 || !draws.chance(s.fault.Probability) {
		return
	}
	old := past[draws.below(len(past))]
	if !old.link.mayFail() {
		return
	}
	offset := int64(time.Microsecond)
	if draws.chance(0.5) {
		offset = -offset
	}
	s.copies++
	s.rule.applied = true
	w.sendCopy(old, w.now+max(0, m.link.delay(w, m.draw, m.kind)+offset))
}
