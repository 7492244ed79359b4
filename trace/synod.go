package trace

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/trace/internal/draft"
)

// Synod runs package paxos/synod, which chooses a single value. The lowest-numbered servers are
// proposers for the values A, B, and so on. They are followed by any learners, and the remaining
// servers are acceptors.
var Synod = Protocol{
	Name:      "synod",
	Title:     "Single-decree Paxos",
	Servers:   5,
	NoClients: true,
	Settings: []Setting{
		{"proposers=NUMBER", "number of proposers, which are the first servers (default 2)"},
		{"learners=NUMBER", "number of learners, which follow the proposers (default 0)"},
		{"draft=" + draft.Names, "a flawed protocol from the course that omits a rule of Paxos"},
	},
	Cluster:    synodCluster,
	TimerNames: (*synod.Proposer)(nil),
	Timers:     []TimerCommand{{"timeout", synod.AttemptTimer}},
}

func synodCluster(members []node.ID, settings map[string]string) (Cluster, error) {
	config, err := synodRoles(members, settings)
	if err != nil {
		return Cluster{}, err
	}
	rules := draft.Draft(settings["draft"])
	cluster := Cluster{tally: draft.NewTally(config)}
	cluster.Server = func(env node.Env) node.Handler {
		switch {
		case slices.Contains(config.Proposers, env.ID()):
			return rules.Proposer(env, config, synodValue(env.ID()))
		case slices.Contains(config.Learners, env.ID()):
			return rules.Learner(env, config)
		}
		return rules.Acceptor(env, config)
	}
	if rules != "" {
		cluster.Called = func(node.ID, node.Handler) error { return cluster.tally.Check() }
		cluster.Invariants = []node.Invariant{draft.OneValue}
		return cluster, nil
	}
	invariants := synod.NewInvariants(config)
	for _, id := range config.Proposers {
		invariants.Proposes(synodValue(id))
	}
	cluster.Called = invariants.Check
	cluster.Sent = invariants.Sent
	cluster.Invariants = invariants.Invariants()
	return cluster, nil
}

func synodRoles(members []node.ID, settings map[string]string) (synod.Config, error) {
	proposers := 2
	if n, ok := settings["proposers"]; ok {
		proposers, _ = strconv.Atoi(n)
	}
	if proposers < 1 || proposers > 26 || proposers >= len(members) {
		return synod.Config{}, fmt.Errorf("cannot have %d proposers in a cluster of %d: want 1 to 26 proposers and at least one acceptor, such as cluster n=5 proposers=2", proposers, len(members))
	}
	learners, _ := strconv.Atoi(settings["learners"])
	if learners < 0 || proposers+learners >= len(members) {
		return synod.Config{}, fmt.Errorf("learners is %d; want a number between 0 and %d, so that at least one server is an acceptor", learners, len(members)-proposers-1)
	}
	return synod.Config{
		Proposers: members[:proposers],
		Learners:  members[proposers : proposers+learners],
		Acceptors: members[proposers+learners:],
		Patience:  time.Second,
		Backoff:   time.Millisecond,
	}, nil
}

func synodValue(proposer node.ID) synod.Value { return synod.Value(rune('A' + proposer - 1)) }
