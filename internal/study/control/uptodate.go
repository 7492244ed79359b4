package control

import (
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
)

// rejection makes a Paxos acceptor treat an outdated candidate as a Raft voter would. The voter
// adopts the candidate's term, but denies its vote and does not reset its election timer (Raft
// §5.2, §5.4.1).
type rejection struct {
	ballot     paxos.Ballot // ballot of the most recently rejected candidate
	inProgress bool         // the server is currently handling that candidate's Prepare
	keepsTimer bool         // the server's running election timer must not be reset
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

// withholds reports whether m must be dropped because it would help a rejected candidate. Promises
// are matched by ballot, because they are sent only later, after a disk sync.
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
