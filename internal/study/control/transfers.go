package control

import (
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
)

// pausedTransfer makes a Paxos leader transfer its leadership in the same way as a Raft leader,
// which stops accepting requests and first brings its successor up to date (Raft dissertation
// §3.10).
type pausedTransfer struct {
	until   time.Duration // when the leader resumes accepting requests; zero if no transfer is pending
	request *held         // the transfer request, held until the successor has caught up
	waiting []held        // client requests, held until the transfer ends
	reached map[node.ID]paxos.Slot
}

// held is a message whose delivery to the server has been postponed.
type held struct {
	from    node.ID
	message node.Message
}

func (g *gate) receiveAroundTransfer(from node.ID, m node.Message) {
	t := &g.transfer
	if t.reached == nil {
		t.reached = make(map[node.ID]paxos.Slot)
	}
	isHeld := false
	switch m := m.(type) {
	case rsm.TransferLeadership:
		if t.until == 0 && g.server.Status().Role == node.LeaderRole && m.To != g.ID() {
			t.until = g.Now() + 2*g.last.timeout
			t.request = &held{from, m}
		}
		isHeld = t.request != nil
	case rsm.Request:
		isHeld = t.until != 0
		if isHeld {
			t.waiting = append(t.waiting, held{from, m})
		}
	case paxos.Accepted:
		t.reached[from] = max(t.reached[from], m.Last)
	case paxos.HeartbeatReply:
		t.reached[from] = max(t.reached[from], m.Chosen)
	}
	if !isHeld {
		g.server.Receive(from, m)
	}
	g.continueTransfer()
}

// continueTransfer delivers the held transfer request once the successor has caught up, and the
// held client requests once the transfer has finished or timed out.
func (g *gate) continueTransfer() {
	t := &g.transfer
	if t.until == 0 {
		return
	}
	isOver := g.Now() >= t.until || g.server.Status().Role != node.LeaderRole
	if request := t.request; request != nil && (isOver || g.hasAllCommands(request.message.(rsm.TransferLeadership).To)) {
		t.request = nil
		g.server.Receive(request.from, request.message)
	}
	if !isOver {
		return
	}
	waiting := t.waiting
	t.until = 0
	t.waiting = nil
	for _, r := range waiting {
		g.server.Receive(r.from, r.message)
	}
}

// hasAllCommands reports whether the successor has acknowledged the leader's entire log. It returns
// true if successor is zero, which lets the leader choose its successor.
func (g *gate) hasAllCommands(successor node.ID) bool {
	return successor == 0 || uint64(g.transfer.reached[successor]) >= endOfLog(g.server)
}
