package control

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
)

// orderedReplies holds back each Accepted that lies behind a hole.
type orderedReplies struct {
	ballot    paxos.Ballot
	chosen    paxos.Slot
	complete  paxos.Slot // the acceptor has all slots up to here
	held      []paxos.Accepted
	heldSince time.Duration // when it last answered, or began to hold back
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

// closeHoles is called after the acceptor has handled a message.
func (g *gate) closeHoles(m node.Message) {
	o := &g.replies
	o.chosen = paxos.Slot(g.server.Status().Committed)
	o.complete = max(o.complete, o.chosen)
	if accept, ok := m.(paxos.Accept); ok && g.waitedLikeRaft() {
		o.complete = max(o.complete, accept.Chosen)
	}
	g.releaseReplies()
}

// waitedLikeRaft reports whether a follower of Raft would have asked for the lost message by now. An
// acceptor is in no hurry to get a value that is chosen. Without this limit, the control would keep it
// silent until the next heartbeat, and so for longer than any follower.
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
		m.First = 1 // the answer covers all earlier slots
		g.transmit(m.Ballot.Server(), m)
	}
}
