package sim

import (
	"fmt"
	"time"
)

// Stragglers delivers a copy of an old message just before or after a new one to the same server. The
// old message may have been lost, and may be from another server. A random delay, as in [Echo], seldom
// ends at this moment, at which the server has to tell the two apart. Clients are not affected.
type Stragglers struct {
	Span
	// Probability is the probability that an old message arrives next to a new one.
	Probability float64 `json:"probability"`
	// Among is the number of latest messages of a type among which the old one is drawn. Zero means
	// all since the fault began.
	Among int `json:"among,omitempty"`
	// AnyType draws the type of the old message, so that rare types come back as often as common ones.
	// Otherwise it has the type of the new message.
	AnyType bool `json:"anyType,omitempty"`
	// Limit is the largest number of copies. Zero means no limit. The answers to copies cause further
	// copies, so the messages of some correct protocols multiply without one.
	Limit int `json:"limit,omitempty"`
}

// Kind implements Fault.
func (Stragglers) Kind() string { return "stragglers" }

func (Stragglers) traits() Traits {
	return Traits{Affects: PartLinks, Duplicates: true, DrawsMessages: true, OnlyHandlers: true}
}

// Label implements Fault.
func (Stragglers) Label() string { return "old messages" }

func (f Stragglers) String() string {
	old := "an old message"
	if f.Among > 0 {
		old += fmt.Sprintf(" (up to %d back)", f.Among)
	}
	kind := "its"
	if f.AnyType {
		kind = "any"
	}
	text := fmt.Sprintf("%s arrives next to a new one of %s type with probability %g", old, kind, f.Probability)
	if f.Limit > 0 {
		text += fmt.Sprintf(", at most %d in all", f.Limit)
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

// stragglers is an active Stragglers.
type stragglers struct {
	fault  Stragglers
	world  *World
	rule   rule
	past   byMachineAndType[[]event] // by receiver
	copies int
}

// sent remembers a message, and may send an old one with it.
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

// copyOld draws whether an old message arrives next to a new one, and which.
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
