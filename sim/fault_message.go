package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Filter drops or delays messages by type or purpose, such as all votes, half of the heartbeats, or
// every snapshot.
type Filter struct {
	Span
	// Types lists the selected message types, joined by "+", such as "RequestVote+AppendEntries".
	// Names are case-sensitive and unqualified, as in the trace. An unknown name silently matches
	// nothing, so check Stats.MessagesFiltered. If Types is empty, all messages are selected.
	//
	// The list may also contain the name of a [node.Purpose], such as "replicate" or
	// node.Replicate.String(). A purpose selects the types that the servers list for it through
	// [node.PurposeLister], so the same filter works for both Raft and Paxos. No purpose includes
	// Raft's PreVote and PreVoteReply messages, so list them by name.
	Types string `json:"types,omitempty"`
	// From and To select messages by sender and receiver. An empty target matches any machine.
	From Target `json:"from,omitempty"`
	To   Target `json:"to,omitempty"`
	// Drop is the probability that a selected message is dropped.
	Drop float64 `json:"drop,omitempty"`
	// Delay is added to the latency of the selected messages that are not dropped.
	Delay Distribution `json:"delay,omitzero"`
}

// Kind implements Fault.
func (Filter) Kind() string { return "filter" }

func (f Filter) traits() Traits {
	return Traits{Affects: PartLinks, ByType: true, DrawsMessages: f.Drop < 1}
}

// Label implements Fault.
func (f Filter) Label() string { return cmp.Or(f.Types, "messages") + " filtered" }

func (f Filter) String() string {
	path := ""
	if f.From != "" {
		path += fmt.Sprintf(" from %s", f.From.phrase())
	}
	if f.To != "" {
		path += fmt.Sprintf(" to %s", f.To.phrase())
	}
	subject := strings.TrimSpace(f.Types + " messages")
	return fmt.Sprintf("%s%s %s, %v", subject, path, f.action(), f.Span)
}

// action describes what the filter does to the selected messages.
func (f Filter) action() string {
	switch {
	case f.Delay.isZero():
		return fmt.Sprintf("dropped with probability %g", f.Drop)
	case f.Drop == 0:
		return fmt.Sprintf("delayed by %v", f.Delay)
	}
	return fmt.Sprintf("dropped with probability %g, otherwise delayed by %v", f.Drop, f.Delay)
}

func (f Filter) validate() error {
	err := allValid(f.Span.validate(), f.From.validateOptional("from"), f.To.validateOptional("to"),
		probability("drop", f.Drop), named("delay", f.Delay.Validate()))
	return allValid(err, validTypes(f.Types))
}

// validTypes checks the syntax of a list of message types joined by "+".
func validTypes(types string) error {
	if types == "" {
		return nil
	}
	for name := range strings.SplitSeq(types, "+") {
		if name == "" || strings.ContainsAny(name, ".* ") {
			return names.Errorf("types", "%q is not an unqualified type name, such as RequestVote, or a purpose, such as replicate", name)
		}
	}
	return nil
}

func (f Filter) begin(w *World, s *stream) effect {
	senders, receivers := w.resolveAny(f.From, s), w.resolveAny(f.To, s)
	filter := rule{drop: f.Drop, delay: f.Delay, seed: s.Uint64()}
	if f.Types != "" {
		filter.types = newTypeSet(f.Types)
	}
	return effect{link: func(from, to *machine, c *linkCondition) {
		if senders(from) && receivers(to) {
			filter.addTo(c)
		}
	}}
}

// resolveAny is like resolve, but for an optional target. An empty target matches every machine,
// including machines that are added later.
func (w *World) resolveAny(t Target, s *stream) func(m *machine) bool {
	if t == "" {
		return func(*machine) bool { return true }
	}
	return w.resolve(t, s).has
}

// Drop discards a single in-flight message. It has no effect if there is no matching message, or if
// the message is already waiting in the receiver's inbox.
type Drop struct {
	Instant
	From Target `json:"from"`
	To   Target `json:"to"`
	// Nth selects the message by its position among those that have been sent but not yet handled,
	// where 1 is the oldest. If zero, it defaults to 1.
	Nth int `json:"nth,omitempty"`
}

// Kind implements Fault.
func (Drop) Kind() string { return "drop" }

func (Drop) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (f Drop) Label() string { return fmt.Sprintf("message from %s to %s lost", f.From, f.To) }

func (f Drop) String() string {
	if f.Nth > 1 {
		return fmt.Sprintf("%s (number %d of those in flight), %v", f.Label(), f.Nth, f.Instant)
	}
	return fmt.Sprintf("%s, %v", f.Label(), f.Instant)
}

func (f Drop) validate() error {
	if f.Nth < 0 {
		return names.Errorf("nth", "%d is negative", f.Nth)
	}
	return allValid(f.Instant.validate(), f.From.validate("from"), f.To.validate("to"))
}

func (f Drop) begin(w *World, s *stream) effect {
	from, to, slab := w.resolve(f.From, s), w.resolve(f.To, s), w.queue.slab
	var slots []uint32
	for slot := range slab {
		if e := &slab[slot]; e.kind == arrival && e.message != nil && from.has(e.link.from) && to.has(e.link.to) {
			slots = append(slots, uint32(slot))
		}
	}
	slices.SortFunc(slots, func(a, b uint32) int {
		return cmp.Or(cmp.Compare(slab[a].number, slab[b].number), cmp.Compare(slab[a].at, slab[b].at))
	})
	if nth := max(f.Nth, 1); nth <= len(slots) {
		w.beginning.hit(slab[slots[nth-1]].link.from)
		w.intercept(slots[nth-1])
	}
	return effect{}
}

// intercept drops the message in the given slot, unless it has already arrived.
func (w *World) intercept(slot uint32) {
	if i := slices.IndexFunc(w.held, func(h heldMessage) bool { return h.slot == slot }); i >= 0 {
		w.held = slices.Delete(w.held, i, i+1)
		w.lose(slot, Filtered)
		return
	}
	if e := &w.queue.slab[slot]; e.at > w.now {
		w.drop(e, Filtered)
		e.kind, e.message = script, func() {} // the queue can't remove events, so turn this one into a no-op
	}
}

// OneMessage drops, delays or duplicates a single message that is sent while the fault is active.
// Shrinking substitutes it for faults that select messages at random.
type OneMessage struct {
	Span
	// Types selects the message types, in the same format as [Filter.Types]. If empty, all messages
	// are selected.
	Types string `json:"types,omitempty"`
	From  Target `json:"from"`
	To    Target `json:"to"`
	// Nth selects the nth matching message after the fault begins, starting at 1. If zero, it
	// defaults to 1.
	Nth int `json:"nth,omitempty"`
	// Is specifies what happens to the message: Lost, Late or Repeated.
	Is Fate `json:"is"`
	// After is the delay between sending a Late message and its arrival, or between sending a
	// Repeated message and the arrival of its duplicate. A network partition stops a Late message only
	// if the partition is active at its arrival.
	After Duration `json:"after,omitempty"`
}

// Fate specifies what a [OneMessage] fault does to the selected message.
type Fate string

const (
	Lost     Fate = "lost"
	Late     Fate = "late"
	Repeated Fate = "repeated" // a duplicate arrives, even if another fault drops the original
)

// Kind implements Fault.
func (OneMessage) Kind() string { return "one-message" }

func (f OneMessage) traits() Traits {
	return Traits{Affects: PartLinks, ByType: true, NamesMessage: true, Duplicates: f.Is == Repeated, OnlyHandlers: true}
}

// Label implements Fault.
func (f OneMessage) Label() string { return fmt.Sprintf("%s %s", f.message(), f.Is) }

func (f OneMessage) message() string {
	what := cmp.Or(f.Types, "message")
	if f.Nth > 1 {
		what += fmt.Sprintf(" number %d", f.Nth)
	}
	return fmt.Sprintf("%s from %s to %s", what, f.From, f.To)
}

func (f OneMessage) String() string {
	what := f.message()
	if f.Nth <= 1 {
		what = "the first " + what
	}
	switch f.Is {
	case Late:
		return fmt.Sprintf("%s is delayed and arrives after %v, %v", what, f.After, f.Span)
	case Repeated:
		return fmt.Sprintf("%s is duplicated, and the copy arrives after %v, %v", what, f.After, f.Span)
	}
	return fmt.Sprintf("%s is lost, %v", what, f.Span)
}

func (f OneMessage) validate() error {
	err := allValid(f.Span.validate(), validTypes(f.Types), f.From.validate("from"), f.To.validate("to"),
		notNegative("nth", f.Nth), notNegative("after", f.After))
	switch {
	case err != nil:
	case !slices.Contains([]Fate{Lost, Late, Repeated}, f.Is):
		err = names.Errorf("is", "%q is not one of %q, %q, %q", string(f.Is), Lost, Late, Repeated)
	case f.Is == Lost && f.After != 0:
		err = names.Errorf("after", "not allowed for a lost message, which never arrives")
	case f.Is != Lost && f.After == 0:
		err = names.Errorf("after", "missing; a %s message needs a delay, such as 100ms", f.Is)
	}
	return err
}

func (f OneMessage) begin(w *World, s *stream) effect {
	senders, receivers := w.resolve(f.From, s), w.resolve(f.To, s)
	r := new(rule)
	if f.Types != "" {
		r.types = newTypeSet(f.Types)
	}
	count := 0
	r.sent = func(m departing) (taken bool) {
		count++
		if count != max(f.Nth, 1) {
			return false
		}
		r.applied = true
		return f.strike(w, m)
	}
	return effect{link: func(from, to *machine, c *linkCondition) {
		if senders.has(from) && receivers.has(to) {
			r.addTo(c)
		}
	}}
}

// strike applies the fault to the selected message. It reports whether it has taken over the
// message, in which case the link must not deliver it.
func (f OneMessage) strike(w *World, m departing) (taken bool) {
	e := w.queue.slab[m.slot]
	arrives := w.now + int64(f.After)
	switch {
	case f.Is == Repeated:
		w.sendCopy(e, arrives)
		return false
	case m.taken: // another OneMessage fault has already handled the message
	case f.Is == Late:
		w.queue.schedule(w.now, m.link.arrivesAt(arrives), e)
	default:
		w.stats.MessagesFiltered++
		w.drop(&e, Filtered)
	}
	return true
}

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
	return fmt.Sprintf("messages on %s are duplicated with probability %g, and the copy arrives %v later, %v",
		f.Target.links(), f.Probability, f.Delay, f.Span)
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
