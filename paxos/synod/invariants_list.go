package synod

import "quorumlab/node"

// Invariants implements node.InvariantLister.
func (inv *Invariants) Invariants() []node.Invariant {
	return []node.Invariant{
		{Name: "Chosen Value Stands", Text: "Once a value is chosen, every later proposal has the same value."},
		{Name: "Chosen by a Majority", Text: "A machine considers a value chosen only if a majority has accepted it."},
		{Name: "Nontriviality", Text: "Every proposed value is some proposer's input value."},
		{Name: "Promise Never Goes Down", Text: "An acceptor never promises a lower number than before."},
		{Name: "Accepted Below Promise", Text: "An acceptor never accepts a proposal numbered lower than its promise."},
		{Name: "Acceptance Stands", Text: "A promise reports the last proposal that the acceptor has accepted."},
		{Name: "One Value per Number", Text: "All proposals with the same number have the same value."},
	}
}
