package explore

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/paxos/synod"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Fact is a safety property of a system that is small enough to verify by exhaustive search.
type Fact struct {
	Name   string
	Claim  string // the property that is checked in every state
	System System
	Trace  string // protocol name to use when replaying a violation with package trace
}

// Facts returns the built-in facts, smallest first.
func Facts() []Fact {
	return []Fact{
		{
			Name:   "synod",
			Claim:  "with two proposers (one attempt each) and three acceptors, at most one value is chosen",
			System: Synod(2, 3, 0, 0),
			Trace:  "synod",
		},
		{
			Name:   "synod-retry",
			Claim:  "like synod, but one proposer may retry once",
			System: Synod(2, 3, 1, 0),
			Trace:  "synod",
		},
		{
			Name:   "synod-crash",
			Claim:  "like synod, but one machine may crash and restart",
			System: Synod(2, 3, 0, 1),
			Trace:  "synod",
		},
		{
			Name:   "raft-election",
			Claim:  "with three servers, two election timeouts and one crash, each term has at most one leader",
			System: Raft(3, 2, 1, 0),
			Trace:  "raft",
		},
		{
			Name:   "raft-command",
			Claim:  "with three servers, two election timeouts and one client command, the safety properties in Raft's Figure 3 hold",
			System: Raft(3, 2, 0, 1),
			Trace:  "raft",
		},
		{
			Name:   "paxos-election",
			Claim:  "with three servers, two election attempts and one crash, no server breaks a promise",
			System: Paxos(3, 2, 1, 0),
			Trace:  "paxos",
		},
		{
			Name:   "paxos-command",
			Claim:  "with three servers, two election attempts and one client command, at most one value is chosen per slot",
			System: Paxos(3, 2, 0, 1),
			Trace:  "paxos",
		},
	}
}

// Synod returns a single-decree Paxos system in which each proposer proposes a different value. The
// proposers have the lowest IDs, followed by the acceptors. Each timeout allows one proposer to
// retry.
func Synod(proposers, acceptors, timeouts, crashes int) System {
	config := synod.Config{Patience: time.Second, Backoff: time.Millisecond}
	for i := range proposers + acceptors {
		id := node.ID(i + 1)
		if i < proposers {
			config.Proposers = append(config.Proposers, id)
		} else {
			config.Acceptors = append(config.Acceptors, id)
		}
	}
	s := System{Timeouts: timeouts, Crashes: crashes}
	var values []synod.Value
	for i := range proposers {
		value := synod.Value(fmt.Sprintf("v%d", i+1))
		values = append(values, value)
		s.Machines = append(s.Machines, func(env node.Env) node.Handler { return synod.NewProposer(env, config, value) })
	}
	for range acceptors {
		s.Machines = append(s.Machines, func(env node.Env) node.Handler { return synod.NewAcceptor(env, config) })
	}
	s.Judge = func() Judge { return synodJudge{synod.NewInvariants(config, values...)} }
	return s
}

// synodJudge checks the Synod invariants against the messages sent and the values that machines
// consider chosen.
type synodJudge struct{ *synod.Invariants }

func (j synodJudge) Sent(l Letter) error                     { return j.Invariants.Sent(l.From, l.Message) }
func (j synodJudge) Called(id node.ID, h node.Handler) error { return j.Check(id, h) }

// Raft returns a Raft cluster in which each client command is initially in flight to every server.
// PreVote is disabled, because it would only add steps before each election.
func Raft(servers, timeouts, crashes, commands int) System {
	config := raft.DefaultConfig(members(servers))
	config.PreVote, config.CheckQuorum = false, false
	s := System{Timeouts: timeouts, Crashes: crashes, Letters: requests(servers, commands)}
	for range servers {
		s.Machines = append(s.Machines, func(env node.Env) node.Handler { return raft.New(env, config, rsm.NewRegister()) })
	}
	s.Judge = func() Judge { return serverJudge[*raft.Server]{raft.NewInvariants()} }
	return s
}

// Paxos is like [Raft], but returns a Multi-Paxos cluster.
func Paxos(servers, timeouts, crashes, commands int) System {
	config := paxos.DefaultConfig(members(servers))
	config.KeepLeader, config.CheckQuorum = false, false
	s := System{Timeouts: timeouts, Crashes: crashes, Letters: requests(servers, commands)}
	for range servers {
		s.Machines = append(s.Machines, func(env node.Env) node.Handler { return paxos.New(env, config, rsm.NewRegister()) })
	}
	s.Judge = func() Judge { return serverJudge[*paxos.Server]{paxos.NewInvariants()} }
	return s
}

func members(n int) []node.ID {
	var ids []node.ID
	for i := range n {
		ids = append(ids, node.ID(i+1))
	}
	return ids
}

// requests returns the initial client requests. Each command comes from a different client and is
// sent to every server.
func requests(servers, commands int) []Letter {
	var all []Letter
	for i := range commands {
		client := i + 1
		request := rsm.Request{
			Client: rsm.ClientID(client), Sequence: 1, Command: rsm.WriteRegister(fmt.Sprintf("v%d", client)),
		}
		for _, id := range members(servers) {
			all = append(all, Letter{From: node.ID(100 + client), To: id, Message: request})
		}
	}
	return all
}

// serverJudge adapts a protocol's invariant checker to the Judge interface.
type serverJudge[S node.Handler] struct {
	invariants interface{ Check(node.ID, S) error }
}

func (serverJudge[S]) Sent(Letter) error { return nil }

func (j serverJudge[S]) Called(id node.ID, h node.Handler) error {
	return j.invariants.Check(id, h.(S))
}
