package synod

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Invariants checks a run by observing every message as it is sent. It treats an acceptor's
// response as binding whether or not the corresponding state is durable, so it detects an acceptor
// that responds before syncing and then loses the state in a crash.
type Invariants struct {
	config Config
	values []Value // the proposers' own values

	promised map[node.ID]Number   // highest promise of each acceptor
	accepted map[node.ID]Proposal // last proposal accepted by each acceptor
	proposed map[Number]*proposed
	numbers  []Number // proposal numbers, in the order in which they were issued
	chosen   Proposal // lowest-numbered proposal known to be chosen
}

// proposed records a proposal's value and the acceptors that have accepted it.
type proposed struct {
	value      Value
	acceptedBy map[node.ID]bool
}

// NewInvariants returns an invariant checker for a single run in which the given values are
// proposed.
func NewInvariants(config Config, values ...Value) *Invariants {
	return &Invariants{
		config:   config,
		values:   values,
		promised: make(map[node.ID]Number),
		accepted: make(map[node.ID]Proposal),
		proposed: make(map[Number]*proposed),
	}
}

// Proposes registers an additional value that may be proposed later in the run.
func (inv *Invariants) Proposes(value Value) { inv.values = append(inv.values, value) }

// Sent must be called for every message that a machine sends. It returns a *node.Violation if the
// message violates an invariant.
func (inv *Invariants) Sent(from node.ID, m node.Message) error {
	switch m := m.(type) {
	case Promise:
		return inv.sentPromise(from, m)
	case Accept:
		return inv.sentAccept(from, m.Proposal)
	case Accepted:
		return inv.sentAccepted(from, m.Proposal)
	}
	return nil
}

// Check must be called after every handler call. It returns a *node.Violation if the machine has
// learned a value that has not been chosen.
func (inv *Invariants) Check(id node.ID, h node.Handler) error {
	var believed Value
	switch h := h.(type) {
	case *Learner:
		believed = h.Learned()
	case *Proposer:
		if value, done := h.Done(); done {
			believed = value
		}
	}
	if believed != "" && believed != inv.chosen.Value {
		return violation("Chosen by a Majority", id, "wrongly considers %s chosen (actually chosen: %v)", believed, inv.chosen)
	}
	return nil
}

// Chosen returns the lowest-numbered proposal that a majority has accepted, or the zero Proposal if
// no value has been chosen.
func (inv *Invariants) Chosen() Proposal { return inv.chosen }

func (inv *Invariants) sentPromise(from node.ID, m Promise) error {
	if m.Number < inv.promised[from] {
		return violation("Promise Never Goes Down", from, "promised %v after promising the higher number %v", m.Number, inv.promised[from])
	}
	inv.promised[from] = m.Number
	if m.Accepted.Number < inv.accepted[from].Number {
		return violation("Acceptance Stands", from, "reported %v in a promise, but had accepted %v", m.Accepted, inv.accepted[from])
	}
	return nil
}

func (inv *Invariants) sentAccept(from node.ID, p Proposal) error {
	if !slices.Contains(inv.values, p.Value) {
		return violation("Nontriviality", from, "proposed %v, but that value did not originate from any proposer", p)
	}
	if known := inv.proposed[p.Number]; known != nil {
		if known.value != p.Value {
			return violation("One Value per Number", from, "proposed %v, but that number was already used for the value %s", p, known.value)
		}
		return nil
	}
	inv.proposed[p.Number] = &proposed{value: p.Value, acceptedBy: make(map[node.ID]bool)}
	inv.numbers = append(inv.numbers, p.Number)
	return inv.chosenStands(from, p)
}

// chosenStands checks P2b from Paxos Made Simple §2.2: "If a proposal with value v is chosen, then
// every higher-numbered proposal issued by any proposer has value v."
func (inv *Invariants) chosenStands(from node.ID, p Proposal) error {
	if inv.chosen.Number != 0 && p.Number > inv.chosen.Number && p.Value != inv.chosen.Value {
		return violation("Chosen Value Stands", from, "%v was proposed, although %v is chosen", p, inv.chosen)
	}
	return nil
}

func (inv *Invariants) sentAccepted(from node.ID, p Proposal) error {
	if p.Number < inv.promised[from] {
		return violation("Accepted Below Promise", from, "accepted %v after promising the higher number %v", p, inv.promised[from])
	}
	inv.promised[from], inv.accepted[from] = p.Number, p
	known := inv.proposed[p.Number]
	if known == nil || known.value != p.Value {
		return violation("One Value per Number", from, "accepted %v, which was never proposed", p)
	}
	known.acceptedBy[from] = true
	if len(known.acceptedBy) < inv.config.majority() {
		return nil
	}
	if inv.chosen.Number == 0 || p.Number < inv.chosen.Number {
		inv.chosen = p
	}
	for _, number := range inv.numbers {
		if err := inv.chosenStands(from, Proposal{number, inv.proposed[number].value}); err != nil {
			return err
		}
	}
	return nil
}

func violation(invariant string, id node.ID, format string, arguments ...any) error {
	return &node.Violation{
		Invariant: invariant,
		Detail:    fmt.Sprintf("machine %d: ", id) + fmt.Sprintf(format, arguments...),
	}
}
