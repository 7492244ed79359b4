package control

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
)

// orderedReplies holds back each Accepted reply until the acceptor has all earlier slots.
type orderedReplies struct {
	ballot    paxos.Ballot
	chosen    paxos.Slot
	complete  paxos.Slot // the acceptor has every slot up to and including this one
	held      []paxos.Accepted
	heldSince time.Duration // when the acceptor last replied, or started to hold replies
}

func (g *gate) replyInOrder(accepted paxos.Accepted) {
	o := &g.replies
	if accepted.Ballot != o.ballot {
		o.ballot = accepted.Ballot
		o.complete = o.chosen
		o.held = nil
	}
	if len(o.held) == 0 {
		o.heldSince = g.Now()
	}
	o.held = append(o.held, accepted)
	slices.SortStableFunc(o.held, func(a, b paxos.Accepted) int { return cmp.Compare(a.First, b.First) })
	g.releaseReplies()
}

// closeHoles releases any replies that are no longer blocked by a hole in the log. It is called
// after the acceptor handles a message.
func (g *gate) closeHoles(m node.Message) {
	o := &g.replies
	o.chosen = paxos.Slot(g.server.Status().Committed)
	o.complete = max(o.complete, o.chosen)
	if accept, ok := m.(paxos.Accept); ok && g.waitedLikeRaft() {
		o.complete = max(o.complete, accept.Chosen)
	}
	g.releaseReplies()
}

// waitedLikeRaft reports whether a Raft follower would have requested the lost message by now. A
// Paxos acceptor does not urgently fetch a value that is already chosen. Without this limit, the
// experiment would keep the acceptor silent until the next heartbeat, which is longer than a Raft
// follower would wait.
func (g *gate) waitedLikeRaft() bool {
	return len(g.replies.held) >= 3 && g.Now()-g.replies.heldSince > 5*time.Millisecond
}

func (g *gate) releaseReplies() {
	o := &g.replies
	for len(o.held) > 0 && o.held[0].First <= o.complete+1 {
		m := o.held[0]
		o.held = o.held[1:]
		o.heldSince = g.Now()
		o.complete = max(o.complete, m.Last)
		m.First = 1 // the reply also acknowledges all earlier slots
		g.transmit(m.Ballot.Server(), m)
	}
}
