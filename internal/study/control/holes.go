package control

import (
	"cmp"
	"slices"

	"quorumlab/node"
	"quorumlab/paxos"
)

// orderedReplies holds back each Accepted reply until the acceptor has all earlier slots.
type orderedReplies struct {
	ballot   paxos.Ballot
	chosen   paxos.Slot
	complete paxos.Slot // the acceptor has every slot up to and including this one
	held     []paxos.Accepted
}

func (g *gate) replyInOrder(accepted paxos.Accepted) {
	o := &g.replies
	if accepted.Ballot != o.ballot {
		o.ballot = accepted.Ballot
		o.complete = o.chosen
		o.held = nil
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
	g.releaseReplies()
	// An acceptor requests missing chosen values once, and retries only after a long timeout. A Raft
	// follower reports the gap again when more entries arrive.
	if accept, ok := m.(paxos.Accept); ok && len(o.held) > 0 && accept.Chosen > o.complete {
		g.transmit(accept.Ballot.Server(), paxos.CatchUpRequest{First: o.chosen + 1})
	}
}

// resendChosen makes the leader fill a reported gap even if its slots have since been chosen, as a
// Raft leader does. Otherwise, the acceptor would hold its replies until the next heartbeat.
func (g *gate) resendChosen(from node.ID, m node.Message) {
	missing, isMissing := m.(paxos.Missing)
	acceptor, isPaxos := g.cluster[from].(*paxos.Server)
	if isMissing && isPaxos && missing.First <= paxos.Slot(g.server.Status().Committed) {
		g.server.Receive(from, paxos.CatchUpRequest{First: acceptor.Chosen() + 1})
	}
}

func (g *gate) releaseReplies() {
	o := &g.replies
	for len(o.held) > 0 && o.held[0].First <= o.complete+1 {
		m := o.held[0]
		o.held = o.held[1:]
		o.complete = max(o.complete, m.Last)
		m.First = 1 // the reply also acknowledges all earlier slots
		g.transmit(m.Ballot.Server(), m)
	}
}
