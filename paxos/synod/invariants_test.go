package synod

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestInvariantsReportViolatedProperty(t *testing.T) {
	type sent struct {
		from node.ID
		m    node.Message
	}
	accept := func(n Number, v Value) Accept { return Accept{Proposal{n, v}} }
	accepted := func(n Number, v Value) Accepted { return Accepted{Proposal{n, v}} }
	for name, test := range map[string]struct {
		sent      []sent
		invariant string // empty if no violation is expected
	}{
		"a promise is lowered": {[]sent{
			{3, Promise{Number: 2001}}, {3, Promise{Number: 1002}},
		}, "Promise Never Goes Down"},
		"an acceptance is forgotten": {[]sent{
			{1, accept(1001, "red")}, {3, accepted(1001, "red")}, {3, Promise{Number: 2001}},
		}, "Acceptance Stands"},
		"accepted below the promise": {[]sent{
			{1, accept(1001, "red")}, {3, Promise{Number: 1002}}, {3, accepted(1001, "red")},
		}, "Accepted Below Promise"},
		"a value that no proposer started with": {[]sent{{1, accept(1001, "green")}}, "Nontriviality"},
		"two values with one proposal number": {[]sent{
			{1, accept(1001, "red")}, {1, accept(1001, "blue")},
		}, "One Value per Number"},
		"accepted but never proposed": {[]sent{{3, accepted(1001, "red")}}, "One Value per Number"},
		"a different value is proposed after one is chosen": {[]sent{
			{1, accept(1001, "red")}, {3, accepted(1001, "red")}, {4, accepted(1001, "red")}, {2, accept(1002, "blue")},
		}, "Chosen Value Stands"},
		"a value is chosen although a higher number has a different value": {[]sent{
			{2, accept(1002, "blue")}, {1, accept(1001, "red")}, {3, accepted(1001, "red")}, {4, accepted(1001, "red")},
		}, "Chosen Value Stands"},
		"two values, each accepted by a minority": {[]sent{
			{1, accept(1001, "red")}, {3, accepted(1001, "red")}, {2, accept(1002, "blue")}, {4, accepted(1002, "blue")},
		}, ""},
		"the chosen value is proposed again": {[]sent{
			{1, accept(1001, "red")}, {3, accepted(1001, "red")}, {4, accepted(1001, "red")},
			{4, Promise{Number: 2002, Accepted: Proposal{1001, "red"}}}, {2, accept(2002, "red")}, {5, accepted(2002, "red")},
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			checker := NewInvariants(newWorld(t).config, "red", "blue")
			var err error
			for _, s := range test.sent {
				if err == nil {
					err = checker.Sent(s.from, s.m)
				}
			}
			var v *node.Violation
			require.Equal(t, test.invariant != "", errors.As(err, &v), "%v", err)
			if v != nil {
				require.Equal(t, test.invariant, v.Invariant, v.Detail)
			}
		})
	}
}

// A learner must not treat a value as chosen unless a majority has accepted it.
func TestInvariantsCheckLearners(t *testing.T) {
	world := newWorld(t)
	checker, learner := NewInvariants(world.config, "red", "blue"), NewLearner(&machine{}, world.config)
	require.NoError(t, checker.Check(6, learner))
	learner.Receive(3, Accepted{Proposal{1001, "red"}})
	learner.Receive(4, Accepted{Proposal{1001, "red"}})
	require.ErrorContains(t, checker.Check(6, learner), "Chosen by a Majority")
}

// Different proposers never use the same number (Paxos Made Simple §2.5).
func TestProposalNumbersAreUnique(t *testing.T) {
	seen := make(map[Number]bool)
	for _, proposer := range []node.ID{1, 2, 999} {
		number := Number(0)
		for range 20 {
			next := number.next(proposer)
			require.Greater(t, next, number)
			require.False(t, seen[next])
			seen[next], number = true, next
		}
	}
}
