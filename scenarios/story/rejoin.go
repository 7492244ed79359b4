package story

import (
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/sim"
)

var rejoin = Story{
	Name:    "prevote-rejoin",
	Title:   "A server returns from a partition and deposes a working leader",
	Watch:   `The term and the leader when the partition ends, and how long clients wait after that.`,
	Happens: `One follower of five is cut off for two seconds. It hears from no leader, becomes a candidate, gets no votes, and tries again, each time in a higher term. The others continue without it. When the network is repaired, its term is far higher than the leader's. In plain Raft, every server follows a higher term, so the leader steps down although it worked well, and clients wait for an election. With PreVote, the server first asks whether it could win. It gets no answer, so its term doesn't rise, and clients don't notice its return.`,
	Why:     `Terms show servers that they are out of date, so they must follow a higher one. But a server that can't win shouldn't raise the term. PreVote asks before it acts. Our Paxos has PreVote too. While a server is cut off, it promises no new ballot, so it can follow the leader again when it returns.`,
	Read: []string{
		"Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §9.6",
		"raft/prevote.go; paxos/prevote.go; raft/testdata/traces/prevote-rejoin: message by message",
		"quorumlab experiment partial-connectivity: the case rejoin, by election rule",
	},
	Question: `With CheckQuorum, servers ignore candidates while they hear from a leader, even without PreVote. What happens then to the server that returns?`,
	Runs:     []string{"prevote-rejoin/raft/1?v=2&at=end", "prevote-rejoin-fixed/raft/1?v=2&at=end"},
	Acts: []Act{
		{Name: "Raft without PreVote", Wrong: true, Promise: "the working leader is deposed, and clients wait for an election", play: playRejoin(lab.Raft, true)},
		{Name: "Raft with PreVote", Promise: "the term and the leader stay, and clients don't wait", play: playRejoin(lab.Raft, false)},
		{Name: "Paxos with PreVote", Promise: "no higher ballot is promised, and clients don't wait", play: playRejoin(lab.Paxos, false)},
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
