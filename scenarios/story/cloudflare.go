package story

import (
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/sim"
)

var cloudflare2020 = Story{
	Name:  "cloudflare-2020",
	Title: "A switch fails partially: two servers see the third, but not each other",
	Watch: `How often leaders are elected while a single link is broken, and how long clients wait. All servers run, and each can reach a majority.`,
	Happens: `On 2 November 2020, a switch at Cloudflare failed partially. In an etcd cluster of three servers, one could no longer reach the leader, but the third server reached both. The server without a leader started election after election. Each new term made the leader step down, and the cluster accepted no writes. This set off further failures, and the API and the dashboard worked badly for more than six hours.
This story cuts one link in the same way, between the leader and one other server. In plain Raft, the server that lost its leader raises the term, the server in the middle adopts it, and the working leader steps down. With PreVote, the server in the middle still hears the leader and says no, so nothing happens. With three servers, plain Raft can recover by luck: the trouble ends when the server in the middle, which reaches both others, times out first. (If nothing is written to the log, that never happens: the middle server constantly hears from one side or the other, and the two depose each other for ever.) Paxos without KeepLeader changes leaders as long as the link is broken.`,
	Why: `Whether a server has failed depends on the link over which you ask. If the opinion of one server is enough to depose a leader, the worst link decides. PreVote asks a majority first. CheckQuorum is its counterpart: a leader that can't reach a majority must step down, or PreVote would protect a useless leader. etcd had PreVote, but it was off by default.`,
	Read: []string{
		"A Byzantine failure in the real world, Cloudflare's report on the outage of 2 November 2020",
		"Howard & Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020",
		"quorumlab experiment partial-connectivity: chained, where it settles and where it never does, and five shapes that are worse",
	},
	Question: `The report calls the failure Byzantine. Did any server lie?`,
	Runs:     []string{"cloudflare-2020/raft/1?at=fault", "cloudflare-2020-fixed/raft/1?at=fault"},
	Acts: []Act{
		{Name: "plain Raft", Wrong: true, Promise: "leaders change though a majority sees the old one", play: playChain(lab.Raft, lab.Settings{NoPreVote: true, NoCheckQuorum: true}, true)},
		{Name: "Raft with PreVote and CheckQuorum", Promise: "no leader changes", play: playChain(lab.Raft, lab.Settings{}, false)},
		{Name: "Paxos without KeepLeader", Wrong: true, Promise: "leaders change though a quorum sees the old one", play: playChain(lab.Paxos, lab.Settings{NoPreVote: true, NoCheckQuorum: true}, true)},
		{Name: "Paxos with KeepLeader and CheckQuorum", Promise: "no leader changes", play: playChain(lab.Paxos, lab.Settings{}, false)},
	},
}

func playChain(p lab.Protocol, settings lab.Settings, changes bool) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (Outcome, error) {
		const from, until = time.Second, 5 * time.Second
		e, scenes, err := runWithFault(p, cluster(3, settings), seed, from, until, from, func(node.ID) sim.Fault {
			return sim.Shape{Span: sim.Between(from, until), Name: sim.Chained}
		})
		return Outcome{
			Scenes: scenes, Account: e.account,
			Facts: []Fact{
				fact("leaders elected", e.changes), fact("terms, or rounds of ballots, by which the highest has risen", e.terms),
				fact("longest time without an answer (ms)", float64(e.gap)/float64(time.Millisecond)),
			},
			Shown: (e.changes > 0) == changes,
		}, err
	}
}
