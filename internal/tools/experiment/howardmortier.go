package experiment

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const howardMortierStory = `Three servers start with the following logs, in which each entry is shown with its term or ballot:

    s1  1:A 2:B
    s2  1:A 2:B 2:C
    s3  1:A 3:B 3:D 3:E

s3 is down, and s1 becomes a candidate. In Paxos, s1 can win: it uses its next ballot, 4, and learns the missing entries
from s2's promise. It proposes B and C again in its own ballot, so its log becomes 1:A 4:B 4:C. In Raft, s1 can never
win, because s2's log is longer. s2 can win, and it leaves the terms of the existing entries unchanged.

The remaining rows measure elections without PreVote, in which all timers start together and the latency is a constant
tenth of the timeout range. In Paxos, each ballot belongs to one server, so votes are never split. In Raft, two
candidates sometimes share a term, and neither wins. Paxos has a different problem: a higher ballot can interrupt a
candidate that was about to succeed.

Exercise: both protocols discard the entries that only s3 has. Without contacting s3, how can you tell that none of them
was committed?`

var pastLogs = []string{"1:A 2:B", "1:A 2:B 2:C", "1:A 3:B 3:D 3:E"}

var paxosRaftLogs = Experiment{
	Name:   "paxos-raft-logs",
	Title:  "leader eligibility and the handling of old entries in Paxos and Raft, starting from the same logs",
	Source: "Howard & Mortier, Paxos vs Raft: Have We Reached Consensus on Distributed Consensus?, PaPoC 2020",
	Story:  howardMortierStory,
	Trials: 10_000,
	draw:   drawLogs,
	Cases:  []string{"paxos/s1", "raft/s1", "raft/s2", "elections/paxos", "elections/raft"},
	parse: func(name string) (Case, error) {
		return fixedCases(
			Case{Name: "paxos/s1", limit: 1, width: 3, measure: paxosFromLogs, rows: func(s Sample) []Row {
				return []Row{
					truthRow("s1 leads", s.Mean(0) == 1, true), exactRow("ballot", s.Mean(1), 4),
					truthRow("s1 holds 1:A 4:B 4:C", s.Mean(2) == 1, true),
				}
			}},
			Case{Name: "raft/s1", limit: 1, width: 2, measure: raftFromLogs(1), rows: func(s Sample) []Row {
				return []Row{truthRow("s1 leads", s.Mean(0) == 1, false), measured("elections tried", s.Mean(1))}
			}},
			Case{Name: "raft/s2", limit: 1, width: 2, measure: raftFromLogs(2), rows: func(s Sample) []Row {
				return []Row{truthRow("s2 leads", s.Mean(0) == 1, true), measured("elections tried", s.Mean(1))}
			}},
			Case{Name: "elections/paxos", width: 2, measure: paxosElection, rows: func(s Sample) []Row {
				return []Row{
					exactRow("elections with a split vote", sum(s.Column(0)), 0),
					measured("ballots overtaken per election", s.Mean(1)),
				}
			}},
			Case{Name: "elections/raft", measure: raftElection, rows: func(s Sample) []Row {
				return []Row{measured("elections with a split vote", sum(s.Column(0)))}
			}},
		)(name)
	},
}

func sum(values []float64) float64 { return mean(values) * float64(len(values)) }

// entryOf parses a log entry such as "2:B" into its term or ballot number and a request that
// carries its value.
func entryOf(word string) (number int, request rsm.Request) {
	var value string
	if _, err := fmt.Sscanf(word, "%d:%s", &number, &value); err != nil {
		panic(err)
	}
	return number, rsm.Request{Client: rsm.ClientID(value[0]), Sequence: 1, Command: []byte(value)}
}

// ballotOf converts the paper's sequential ballot numbers for three servers to Paxos ballots, so
// that 1, 2, 3 and 4 become 1.1, 1.2, 1.3 and 2.1.
func ballotOf(number int) paxos.Ballot {
	return paxos.Ballot(1000*((number-1)/3+1) + (number-1)%3 + 1)
}

func numberOf(b paxos.Ballot) int { return 3*(int(b.Round())-1) + int(b.Server()) }

// paxosWithLogs returns a Paxos cluster whose servers have accepted the entries in pastLogs, and in
// which s3 is down.
func paxosWithLogs(seed uint64) *sim.World {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	config := paxos.DefaultConfig(firstServers(3))
	for i := range pastLogs {
		w.AddServer(func(env node.Env) node.Handler {
			var accepted []paxos.Proposal
			for j, word := range strings.Fields(pastLogs[i]) {
				number, request := entryOf(word)
				accepted = append(accepted, paxos.Proposal{Slot: paxos.Slot(j + 1), Ballot: ballotOf(number), Request: request})
			}
			if err := paxos.WriteLog(env, 1, accepted...); err != nil {
				panic(err)
			}
			own := config
			if i != 0 { // ensure that s1 times out first
				// Raise only the maximum leader timeout, because the minimum also sets how long a
				// restarted server withholds promises.
				own.LeaderTimeoutMax = 1000 * never
			}
			return paxos.New(env, own, emptyMachine{})
		})
	}
	w.At(0, func() { w.Crash(3) })
	return w
}

// paxosFromLogs lets server s1 try to become the Paxos leader, starting from the example logs in
// Howard and Mortier's comparison of Paxos and Raft. It records whether s1 succeeds, its ballot
// number, and whether its resulting log matches the paper.
func paxosFromLogs(seed uint64, values []float64) error {
	w := paxosWithLogs(seed)
	if err := w.Run(time.Second); err != nil {
		return err
	}
	s := w.Handler(1).(*paxos.Server)
	_, leads := s.Leads()
	values[0], values[1] = number(leads), float64(numberOf(s.Promised()))
	values[2] = number(slices.Equal(paxosLog(s), strings.Fields("1:A 4:B 4:C")))
	return nil
}

// paxosLog formats a server's log as entries of the form "ballot:value".
func paxosLog(s *paxos.Server) (words []string) {
	for slot := s.First(); slot <= s.Last(); slot++ {
		p := s.At(slot)
		words = append(words, fmt.Sprintf("%d:%s", numberOf(p.Ballot), p.Request.Command))
	}
	return words
}

// raftWithLogs returns a Raft cluster whose servers start with the entries in pastLogs. Server s3
// is down, and only candidate ever starts an election.
func raftWithLogs(seed uint64, candidate node.ID) *sim.World {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	config := plainRaft(firstServers(3), 150*time.Millisecond, 300*time.Millisecond)
	for i := range pastLogs {
		w.AddServer(func(env node.Env) node.Handler {
			var entries []raft.Entry
			for word := range strings.FieldsSeq(pastLogs[i]) {
				number, request := entryOf(word)
				entries = append(entries, raft.Entry{Term: raft.Term(number), Request: request})
			}
			if err := raft.WriteLog(env, 3, entries...); err != nil {
				panic(err)
			}
			own := config
			if env.ID() != candidate {
				own.ElectionTimeoutMin, own.ElectionTimeoutMax = never, 2*never
			}
			return raft.New(env, own, emptyMachine{})
		})
	}
	w.At(0, func() { w.Crash(3) })
	return w
}

// raftFromLogs returns a trial in which only candidate starts elections, for ten seconds of virtual
// time. The trial records whether the candidate becomes leader and how many elections it starts.
func raftFromLogs(candidate node.ID) func(seed uint64, values []float64) error {
	return func(seed uint64, values []float64) error {
		w := raftWithLogs(seed, candidate)
		w.Observe(observer(func(e *sim.Event) {
			if _, stood := e.Note.(raft.BecameCandidate); stood {
				values[1]++
			}
		}), sim.Noted)
		if err := w.Run(10 * time.Second); err != nil {
			return err
		}
		_, leads := w.Handler(candidate).(*raft.Server).Leads()
		values[0] = number(leads)
		return nil
	}
}

// elections returns a five-server cluster in which all election timers start at the same time.
func elections(seed uint64, server func(env node.Env, servers []node.ID) node.Handler) *sim.World {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(15 * time.Millisecond)}})
	servers := firstServers(5)
	for range servers {
		w.AddServer(func(env node.Env) node.Handler { return server(env, servers) })
	}
	return w
}

// paxosElection records whether two servers prepared the same ballot, and how many ballots were
// preempted before a leader was elected.
func paxosElection(seed uint64, values []float64) error {
	w := elections(seed, func(env node.Env, servers []node.ID) node.Handler {
		config := paxos.DefaultConfig(servers)
		config.KeepLeader, config.CheckQuorum = false, false // as in plainRaft
		return paxos.New(env, config, emptyMachine{})
	})
	var prepared []paxos.Ballot
	led := false
	w.Observe(observer(func(e *sim.Event) {
		switch n := e.Note.(type) {
		case paxos.Preparing:
			values[0] = max(values[0], number(slices.Contains(prepared, n.Ballot)))
			prepared = append(prepared, n.Ballot)
		case paxos.Preempted:
			values[1]++
		case paxos.BecameLeader:
			led = true
		}
	}), sim.Noted)
	for !led && w.Step() {
	}
	return nil
}

// raftElection records whether the first term ended in a split vote.
func raftElection(seed uint64, values []float64) error {
	w := elections(seed, func(env node.Env, servers []node.ID) node.Handler {
		return raft.New(env, plainRaft(servers, 150*time.Millisecond, 300*time.Millisecond), emptyMachine{})
	})
	led := raft.Term(0)
	w.Observe(observer(func(e *sim.Event) {
		if n, ok := e.Note.(raft.BecameLeader); ok {
			led = n.Term
		}
	}), sim.Noted)
	for led == 0 && w.Step() {
	}
	values[0] = number(led > 1)
	return nil
}

// logsAfter runs Paxos and Raft for one second from the same initial logs, and returns the
// resulting logs of the two servers that are up. The leader is s1 in Paxos and s2 in Raft.
func logsAfter(seed uint64) (underPaxos, underRaft [][]string) {
	p, r := paxosWithLogs(seed), raftWithLogs(seed, 2)
	for _, w := range []*sim.World{p, r} {
		if err := w.Run(time.Second); err != nil {
			return nil, nil
		}
	}
	for id := node.ID(1); id <= 2; id++ {
		underPaxos = append(underPaxos, paxosLog(p.Handler(id).(*paxos.Server)))
		s := r.Handler(id).(*raft.Server)
		var words []string
		for i := s.FirstIndex(); i <= s.LastIndex(); i++ {
			e := s.Entry(i)
			value := string(e.Request.Command)
			if e.Request.Client == 0 {
				value = "."
			}
			words = append(words, fmt.Sprintf("%d:%s", e.Term, value))
		}
		underRaft = append(underRaft, words)
	}
	return underPaxos, underRaft
}
