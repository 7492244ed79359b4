package sim

import (
	"cmp"
	"fmt"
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
	for name := range strings.SplitSeq(types, "+") {
		if types != "" && (name == "" || strings.ContainsAny(name, ".* ")) {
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
