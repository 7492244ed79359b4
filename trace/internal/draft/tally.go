package draft

import (
	"fmt"
	"slices"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// OneValue is the only invariant that is checked for the drafts. The stricter invariants of package
// synod would fail earlier, before a student could see any actual harm.
var OneValue = node.Invariant{Name: "Only One Value", Text: "At most one value is ever chosen."}

// Tally observes all acceptors globally, which no real machine can do, and so detects exactly when
// a value is chosen.
type Tally struct {
	Chosen []Choice // one element per chosen value, oldest first

	config   synod.Config
	accepted map[synod.Proposal][]node.ID
}

// Choice is a chosen value, together with the first majority that accepted it under the same
// proposal number.
type Choice struct {
	Value synod.Value
	By    []node.ID
}

// NewTally returns a Tally for a single run of a draft or of correct Paxos.
func NewTally(config synod.Config) *Tally {
	return &Tally{config: config, accepted: make(map[synod.Proposal][]node.ID)}
}

// Sent must be called for every message that a machine sends.
func (t *Tally) Sent(from node.ID, m node.Message) {
	switch m := m.(type) {
	case synod.Accepted:
		t.count(from, m.Proposal)
	case Accepted:
		t.count(from, synod.Proposal{Value: m.Value})
	}
}

func (t *Tally) count(acceptor node.ID, p synod.Proposal) {
	t.accepted[p] = add(t.accepted[p], acceptor)
	wasChosen := slices.ContainsFunc(t.Chosen, func(c Choice) bool { return c.Value == p.Value })
	if !wasChosen && isMajority(t.config, t.accepted[p]) {
		t.Chosen = append(t.Chosen, Choice{p.Value, slices.Clone(t.accepted[p])})
	}
}

// Check returns a violation of OneValue if more than one value has been chosen, and nil otherwise.
func (t *Tally) Check() error {
	if len(t.Chosen) < 2 {
		return nil
	}
	detail := fmt.Sprintf("%s is chosen, although %s was already chosen", t.Chosen[1].Value, t.Chosen[0].Value)
	return &node.Violation{Invariant: OneValue.Name, Detail: detail}
}

// Learned returns the value that a machine knows to be chosen, or "" if it has not learned a value.
func Learned(h node.Handler) synod.Value {
	switch h := h.(type) {
	case interface{ Learned() synod.Value }:
		return h.Learned()
	case interface{ Done() (synod.Value, bool) }:
		value, done := h.Done()
		if done {
			return value
		}
	}
	return ""
}
