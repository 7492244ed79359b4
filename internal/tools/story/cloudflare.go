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
	Title: "A partial switch failure: two servers can reach the third, but not each other",
	Watch: `How often the leader changes while a single link is broken, and how long clients wait. All servers are running, and each can reach a majority.`,
	Happens: `On 2 November 2020, a switch at Cloudflare partially failed. In a three-server etcd cluster, one server could no longer reach the leader, although the third server could reach both of them. The disconnected server started one election after another. Each new term forced the leader to step down, and the cluster stopped accepting writes. The failure cascaded, and Cloudflare's API and dashboard were degraded for more than six hours.
This case study breaks the link between the leader and one follower in the same way. In plain Raft, that follower increments its term, the server in the middle adopts the new term, and the healthy leader steps down. With PreVote, the middle server still receives heartbeats from the leader, so it rejects the pre-vote and nothing happens. With three servers, plain Raft can recover by chance: the disruption ends when the middle server, which can reach both of the others, times out first. (If nothing is appended to the log, not even a no-op, the other two servers depose each other indefinitely; see chained-idle under Further reading.) Paxos without KeepLeader keeps changing leaders for as long as the link is broken.`,
	Why: `In a partial partition, servers disagree about whether the leader has failed. If a single server can depose the leader, one bad link is enough to disrupt the cluster. PreVote requires a majority to agree first. CheckQuorum complements it: a leader that cannot reach a majority must step down, because PreVote would otherwise protect a leader that cannot make progress. etcd supported PreVote at the time, but it was disabled by default.`,
	Read: []string{
		"A Byzantine failure in the real world, Cloudflare's report on the outage of 2 November 2020",
		"Howard & Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020",
		"quorumlab experiment partial-connectivity: chained (which stabilises), chained-idle (which does not), and five other topologies",
	},
	Question: `The report calls the failure Byzantine. Did any server lie?`,
	Runs:     []string{"cloudflare-2020/raft/11?v=8&at=fault", "cloudflare-2020-fixed/raft/11?v=8&at=fault"},
	Acts: []Act{
		{Name: "plain Raft", Wrong: true, Promise: "the healthy leader is deposed, and clients stall until the middle server becomes leader", play: playChain(lab.Raft, plain, untilTheMiddleLeads)},
		{Name: "Raft with PreVote and CheckQuorum", Promise: stays, play: playChain(lab.Raft, lab.Settings{}, nil)},
		{Name: "Raft with PreVote alone", Promise: stays, play: playChain(lab.Raft, lab.Settings{NoCheckQuorum: true}, nil)},
		{Name: "Paxos without KeepLeader", Wrong: true, Promise: "the leader keeps changing while the link is broken", play: playChain(lab.Paxos, plain, untilTheEnd)},
		{Name: "Paxos with PreVote, KeepLeader and CheckQuorum", Promise: stays, play: playChain(lab.Paxos, lab.Settings{}, nil)},
	},
}

const (
	stays                 = "the leader is unchanged, and clients do not stall"
	chainFrom, chainUntil = time.Second, 5 * time.Second
)

var plain = lab.Settings{NoPreVote: true, NoCheckQuorum: true, NoBackoff: true}

// untilTheMiddleLeads reports whether a broken link disrupted a three-server cluster as expected.
// Clients must have stalled. If the middle server, which can reach both of the others, became
// leader, no other election may succeed until the link is restored. Otherwise, elections must have
// continued until then.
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

// playChain returns a demonstration that breaks the link between the leader and one follower in a
// three-server cluster. If it demonstrates the bug, disturbed reports whether the expected
// disruption occurred. If disturbed is nil, no disruption is expected.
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
