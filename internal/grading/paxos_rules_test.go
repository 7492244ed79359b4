package grading_test

import (
	"testing"

	paxos "quorumlab/docs/exercises/grading/paxos/solution"
	"quorumlab/internal/grading"
	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// PromisedBallot returns the higher of the promised and accepted ballots, because this acceptor never
// replaces an accepted proposal with one from a lower ballot.
func (s *quietPaxos) PromisedBallot(instance uint64) uint64 {
	if instance <= s.Log[0].Instance || instance > s.Last() {
		return s.Promised
	}
	return max(s.Promised, s.Entry(instance).Ballot)
}

// TestSolutionsSatisfyPaxosInvariants runs correct solutions as user-defined protocols. It uses few seeds,
// because the solutions rewrite their whole logs on every change.
func TestSolutionsSatisfyPaxosInvariants(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	for _, c := range []struct {
		name string
		make cluster.Maker
	}{{"solution", paxos.New}, {"gossiping", newGossipingPaxos}, {"quiet", newQuietPaxos}} {
		p := lab.Protocol{
			Name: c.name,
			Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
				return func(env node.Env) node.Handler { return c.make(env, servers, machine(), settings.SnapshotEvery) }
			},
			Invariants: lab.PaxosRules,
			// The exercise does not require batching, so a solution may be too slow for some runs.
			Guarantees: lab.Guarantees{SafetyOnly: true},
		}
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Seeds: testflags.SlowAmount(5, 50)})
	}
}
