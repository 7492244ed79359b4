package story

import (
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/sim"
)

var rejoin = Story{
	Name:    "prevote-rejoin",
	Title:   "A server rejoins after a partition and deposes a healthy leader",
	Watch:   `The term and the leader when the partition heals, and how long clients wait afterwards.`,
	Happens: `One follower in a five-server cluster is isolated for two seconds. It stops hearing from the leader and repeatedly starts elections, incrementing its term each time, while the other servers continue without it. When the partition heals, its term is far higher than the leader's. In plain Raft, every server adopts a higher term, so the healthy leader steps down and clients must wait for an election. With PreVote, the follower first checks whether it could win. It receives no responses, so its term does not increase, and clients are unaffected when it rejoins.`,
	Why:     `Servers use terms to detect that they are out of date, so they must adopt any higher term that they see. The fix is to stop a server that cannot win from incrementing its term, which is what PreVote does. Quorumlab's Paxos also implements PreVote. An isolated server does not promise a new ballot, so it can follow the current leader again when it rejoins.`,
	Read: []string{
		"Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §9.6",
		"raft/prevote.go and paxos/prevote.go: the implementations; raft/testdata/traces/prevote-rejoin: a message-by-message trace",
		"quorumlab experiment partial-connectivity: the rejoin case, for each election rule",
	},
	Question: `With CheckQuorum, servers ignore candidates as long as they hear from a leader, even without PreVote. What happens to the rejoining server in that case?`,
	Runs:     []string{"prevote-rejoin/raft/1?v=8&at=end", "prevote-rejoin-fixed/raft/1?v=8&at=end"},
	Acts: []Act{
		{Name: "Raft without PreVote", Wrong: true, Promise: "the healthy leader is deposed, and clients wait for an election", play: playRejoin(lab.Raft, true)},
		{Name: "Raft with PreVote", Promise: "the term and the leader are unchanged, and clients do not stall", play: playRejoin(lab.Raft, false)},
		{Name: "Paxos with PreVote", Promise: "no higher ballot is promised, and clients do not stall", play: playRejoin(lab.Paxos, false)},
	},
}

func playRejoin(p lab.Protocol, without bool) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (Outcome, error) {
		s := cluster(5, lab.Settings{NoPreVote: without, NoCheckQuorum: true, NoBackoff: true})
		const from, until = time.Second, 3 * time.Second
		e, scenes, err := runWithFault(p, s, seed, from, until, until, func(leader node.ID) sim.Fault {
			return sim.Partition{Span: sim.Between(from, until), Side: sim.Machine(follower(leader, 5))}
		})
		o := Outcome{Scenes: scenes, Account: e.diagram, Facts: e.facts(p, "after the return"), Shown: e.undisturbed()}
		if without {
			o.Shown = len(e.leaders) > 0 && e.terms > 5 && e.gap > stallThreshold
		}
		return o, err
	}
}
