package control

import (
	"time"

	"quorumlab/node"
)

// candidacy records the most recent time that a server raised its term to start an election.
// Pre-votes are not recorded, so a server that cannot win a pre-vote never blocks the others.
type candidacy struct {
	timeout time.Duration // minimum election timeout
	term    uint64
	until   time.Duration // when other servers stop waiting, in case the candidate is isolated
}

// mustWait reports whether another server has recently become a candidate, and this server has not
// yet seen that candidate's term.
func (g *gate) mustWait() bool {
	return g.Now() < g.last.until && g.server.Status().Term < g.last.term
}

func (g *gate) timeout(t node.Timer) {
	switch {
	case g.rules&PausedTransfers != 0:
		g.server.Timeout(t)
		g.continueTransfer()
	case g.rules&OneCandidate == 0 || t != g.electionTimer:
		g.server.Timeout(t)
	case g.mustWait():
		g.SetTimer(t, g.last.timeout/10)
	default:
		g.server.Timeout(t)
		g.noteCandidacy()
	}
}

// receiveVote delivers a vote to the server, unless doing so could turn the server into a competing
// candidate.
func (g *gate) receiveVote(from node.ID, m node.Message) {
	if !g.mustWait() {
		g.server.Receive(from, m)
		g.noteCandidacy()
	}
}

func (g *gate) noteCandidacy() {
	if status := g.server.Status(); status.Role == node.CandidateRole && status.Term > g.last.term {
		g.last.term = status.Term
		g.last.until = g.Now() + 2*g.last.timeout
	}
}
