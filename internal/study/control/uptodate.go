package control

import (
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
)

// rejection makes an acceptor treat an outdated candidate as a voter of Raft does. The voter adopts the term, but
// gives no vote, and its election timer goes on (Raft §5.2, §5.4.1).
type rejection struct {
	ballot     paxos.Ballot // of the last such candidate
	inProgress bool         // the server is handling its Prepare
	keepsTimer bool         // and has an election timer running
}

func (g *gate) receivePrepare(from node.ID, m paxos.Prepare) {
	switch {
	case !isOutdated(g.cluster[from], g.server):
		if m.Ballot == g.rejection.ballot {
			g.rejection = rejection{}
		}
		g.server.Receive(from, m)
	case !m.Trial:
		g.rejection = rejection{ballot: m.Ballot, inProgress: true, keepsTimer: g.server.Status().Role != node.LeaderRole}
		g.server.Receive(from, m)
		g.rejection = rejection{ballot: m.Ballot}
	}
}

// withholds reports whether a message would help a refused candidate. A promise leaves only after a sync.
func (g *gate) withholds(m node.Message) bool {
	switch m := m.(type) {
	case paxos.Promise:
		return !m.Trial && m.Ballot == g.rejection.ballot
	case paxos.CatchUp:
		return g.rejection.inProgress
	}
	return false
}

// SetTimer implements node.Env.
func (g *gate) SetTimer(t node.Timer, after time.Duration) {
	if t != g.electionTimer || !g.rejection.keepsTimer {
		g.Env.SetTimer(t, after)
	}
}
