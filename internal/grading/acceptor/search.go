package acceptor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"quorumlab/internal/grading"
	"quorumlab/internal/simulation/draws"
	"quorumlab/node"
	"quorumlab/paxos/synod"
)

const (
	maxShortEvents = 5  // every sequence up to this length is tried
	randomEvents   = 60 // length of a random sequence
)

var (
	// shortNumbers includes two proposers in one round, and two rounds of one proposer.
	shortNumbers = []synod.Number{number(1, 1), number(1, 2), number(2, 1)}
	values       = []synod.Value{"v1", "v2"}
)

// search returns the first violation in any short sequence, or else in a random sequence.
func (c *Checker) search(q question) error {
	if err := c.searchShort(q); err != nil {
		return err
	}
	for seed := range uint64(c.randomRuns) {
		events := randomSequence(rand.New(rand.NewPCG(seed, 0)), q.faults)
		if c.run(q, events).violation != nil {
			return c.try(q, c.shrink(q, events))
		}
	}
	return nil
}

// searchShort tries sequences breadth first, so that it reports a shortest one.
func (c *Checker) searchShort(q question) error {
	var candidates []event
	for i, n := range shortNumbers {
		// Alternate the value that is tried first, because an example is clearer if its values differ.
		candidates = append(candidates, prepare(n), accept(n, values[i%2]), accept(n, values[1-i%2]))
	}
	candidates = append(candidates, q.faults.events()...)
	level := [][]event{nil}
	for range maxShortEvents {
		var next [][]event
		for _, before := range level {
			for _, e := range candidates {
				if slices.ContainsFunc(before, e.conflictsWith) {
					continue
				}
				events := append(slices.Clip(before), e)
				r := c.run(q, events)
				if r.violation != nil {
					return c.try(q, events)
				}
				if !r.skipped {
					next = append(next, events)
				}
			}
		}
		level = next
	}
	return nil
}

// conflictsWith reports whether two events propose different values with the same number, which
// correct proposers never do.
func (e event) conflictsWith(other event) bool {
	if e.kind != acceptArrives || other.kind != acceptArrives {
		return false
	}
	return e.proposal.Number == other.proposal.Number && e.proposal.Value != other.proposal.Value
}

// randomSequence returns events in which most requests belong to the latest attempt, and the others
// to recent attempts.
func randomSequence(r *rand.Rand, f faults) []event {
	var events []event
	var attempts []synod.Proposal
	round := 0
	for len(events) < randomEvents {
		if len(attempts) == 0 || r.IntN(5) == 0 {
			round += 1 + r.IntN(10)
			for proposer := node.ID(1); proposer < acceptorID; proposer++ {
				attempts = append(attempts, synod.Proposal{Number: number(round, proposer), Value: draws.Pick(r, values...)})
			}
			attempts = attempts[:len(attempts)-r.IntN(int(acceptorID)-1)]
		}
		age := min(draws.Pick(r, 0, 0, 0, 0, 1, 1, 2, 3), len(attempts)-1)
		p := attempts[len(attempts)-1-age]
		events = append(events, draws.Pick(r, prepare(p.Number), accept(p.Number, p.Value)))
		for f != noFaults && r.IntN(3) == 0 {
			events = append(events, draws.Pick(r, f.events()...))
		}
	}
	return events
}

// shrink removes events from a failing sequence for as long as it still fails.
func (c *Checker) shrink(q question, events []event) []event {
	for i := len(events) - 1; i >= 0; i-- {
		shorter := slices.Delete(slices.Clone(events), i, i+1)
		if c.run(q, shorter).violation != nil {
			events, i = shorter, len(shorter)
		}
	}
	return events
}

// try runs one sequence, and returns an error that lists its steps if it violates the property.
func (c *Checker) try(q question, events []event) error {
	r := c.run(q, events)
	if r.violation == nil {
		return nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s; the run consists of these steps:", r.violation.summary)
	for _, s := range r.steps {
		fmt.Fprintf(&b, "\n%s", s.describe(q.faults))
	}
	if r.violation.reason != "" {
		fmt.Fprintf(&b, "\n%s", r.violation.reason)
	}
	return &grading.Counterexample{Text: b.String(), Summary: r.violation.summary}
}
