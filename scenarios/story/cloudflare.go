package story

import (
	"slices"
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
This story cuts one link in the same way, between the leader and one other server. In plain Raft, the server that lost its leader raises the term, the server in the middle adopts it, and the working leader steps down. With PreVote, the server in the middle still hears the leader and says no, so nothing happens. With three servers, plain Raft can recover by luck: the trouble ends when the server in the middle, which reaches both others, times out first. (If nothing is written to the log, not even a no-op, the two ends keep deposing each other: see chained-idle under Further reading.) Paxos without KeepLeader changes leaders as long as the link is broken.`,
	Why: `Whether a server has failed depends on the link over which you ask. If the opinion of one server is enough to depose a leader, the worst link decides. PreVote asks a majority first. CheckQuorum is its counterpart: a leader that can't reach a majority must step down, or PreVote would protect a useless leader. etcd had PreVote, but it was off by default.`,
	Read: []string{
		"A Byzantine failure in the real world, Cloudflare's report on the outage of 2 November 2020",
		"Howard & Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020",
		"quorumlab experiment partial-connectivity: chained, which settles, chained-idle, which doesn't, and five other shapes",
	},
	Question: `The report calls the failure Byzantine. Did any server lie?`,
	Runs:     []string{"cloudflare-2020/raft/11?v=2&at=fault", "cloudflare-2020-fixed/raft/11?v=2&at=fault"},
	Acts: []Act{
		{Name: "plain Raft", Wrong: true, Promise: "the working leader is deposed, and clients wait, until the middle server leads", play: playChain(lab.Raft, plain, untilTheMiddleLeads)},
		{Name: "Raft with PreVote and CheckQuorum", Promise: stays, play: playChain(lab.Raft, lab.Settings{}, nil)},
		{Name: "Raft with PreVote alone", Promise: stays, play: playChain(lab.Raft, lab.Settings{NoCheckQuorum: true}, nil)},
		{Name: "Paxos without KeepLeader", Wrong: true, Promise: "leaders change as long as the link is broken", play: playChain(lab.Paxos, plain, untilTheEnd)},
		{Name: "Paxos with PreVote, KeepLeader and CheckQuorum", Promise: stays, play: playChain(lab.Paxos, lab.Settings{}, nil)},
	},
}

const (
	stays                 = "the leader stays, and clients don't wait"
	chainFrom, chainUntil = time.Second, 5 * time.Second
)

var plain = lab.Settings{NoPreVote: true, NoCheckQuorum: true, NoBackoff: true}

// untilTheMiddleLeads reports whether clients stalled and elections continued until the middle
// server, which can reach both of the others, became leader. If the middle server never won,
// elections must have continued until the link was restored.
func untilTheMiddleLeads(e elections, middle node.ID) bool {
	if i := slices.IndexFunc(e.leaders, func(l lab.Leadership) bool { return l.Leader == middle }); i >= 0 {
		return e.gap > stallThreshold && (i == len(e.leaders)-1 || e.leaders[i+1].At > chainUntil)
	}
	return e.gap > stallThreshold && untilTheEnd(e, middle)
}

// untilTheEnd reports whether leaders were still being elected in the last second before the link
// was restored.
func untilTheEnd(e elections, _ node.ID) bool {
	return len(e.leaders) > 0 && e.leaders[len(e.leaders)-1].At > chainUntil-time.Second
}

// playChain returns an act that breaks the link between the leader and one follower in a
// three-server cluster. If the act demonstrates the bug, disturbed reports whether the expected
// disruption occurred. If disturbed is nil, the act expects no disruption.
func playChain(p lab.Protocol, settings lab.Settings, disturbed func(e elections, middle node.ID) bool) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (Outcome, error) {
		var middle node.ID
		e, scenes, err := runWithFault(p, cluster(3, settings), seed, chainFrom, chainUntil, chainFrom, func(leader node.ID) sim.Fault {
			end := follower(leader, 3)
			middle = follower(end, 3)
			return sim.Partition{Span: sim.Between(chainFrom, chainUntil), Side: sim.Machine(end), Other: sim.Machine(leader)}
		})
		o := Outcome{Scenes: scenes, Account: e.diagram, Facts: e.facts(p, "after the link broke"), Shown: e.undisturbed()}
		if disturbed != nil {
			o.Shown = disturbed(e, middle)
		}
		return o, err
	}
}
