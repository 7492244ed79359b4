package starvation

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// A leader may give up a transfer that takes too long, and the next attempt may well succeed. So each
// attempt is judged by itself, in two steps: the successor runs for election, and it wins. A step
// counts only if it had enough undisturbed rounds before its time was over.

const (
	// These rounds are enough for the first step and for the second.
	offerRounds, electionRounds = 8, 16
	// lostTransfers is how many elections in a row successors must lose. One may be bad luck: another
	// server's timer expires at the same time.
	lostTransfers = 2
)

// transfers is what a run has shown of leadership transfers.
type transfers struct {
	attempt  *transferAttempt   // or nil
	requests []transferRequests // by server
	lost     int                // elections of successors, since one was won
}

// transferRequests follows the requests to a server. A request that the server doesn't answer at once
// begins a transfer, which lasts until a later answer. The server may refuse other requests meanwhile.
type transferRequests struct {
	term       uint64 // of the server, at the last request
	handling   bool   // the last call of its handler was for a request, which has no answer yet
	inProgress bool
}

// nextCall is called before each call of the server's handler. The messages of the last call have
// been sent by then.
func (r *transferRequests) nextCall() {
	r.inProgress = r.inProgress || r.handling
	r.handling = false
}

// responded is called when the server answers the request that it is handling, or else an earlier one.
func (r *transferRequests) responded() {
	r.inProgress = r.inProgress && r.handling
	r.handling = false
}

// transferAttempt is a transfer that is being judged.
type transferAttempt struct {
	stall
	leader, to  node.ID
	at          time.Duration // when the leader got the request
	initial     node.Status   // of the leader at that time
	pace        node.Pace
	received    int           // how much of a snapshot the successor has
	deadline    time.Duration // of this step
	hadTime     bool          // this step has had enough rounds
	isCandidate bool          // the successor runs for election
}

// transferRequested is called before a server handles a request. All servers are followed, because a new
// leader may get a request before the next look finds it.
func (c *Checker) transferRequested(server, to node.ID) {
	t, now, leader := &c.transfers, c.world.Now(), c.status(server)
	r := &t.requests[server]
	*r = transferRequests{term: leader.Term, handling: true, inProgress: r.inProgress && r.term == leader.Term}
	if r.inProgress {
		return
	}
	if t.attempt == nil && server == c.leader && leader.Role == node.LeaderRole && to != server && slices.Contains(leader.Members, to) {
		t.attempt = &transferAttempt{
			stall:  stall{from: now + c.pace.Heartbeat, rounds: c.world.Rounds(append(slices.Clone(leader.Members), server)...)},
			leader: server, to: to, at: now, initial: leader, pace: c.pace, deadline: now + c.pace.Transfer,
		}
	}
}

// checkTransfer is called after each call of a server's handler during an attempt.
func (c *Checker) checkTransfer(now time.Duration) {
	t, a := &c.transfers, c.transfers.attempt
	leader, successor, received := c.status(a.leader), c.status(a.to), c.paceOf(a.to).Received
	damage, reports := c.world.Handler(a.to).(node.DamageReporter)
	switch {
	case successor.Role == node.LeaderRole:
		t.attempt, t.lost = nil, 0
		return
	case !slices.Equal(leader.Members, a.initial.Members), reports && damage.Damaged(), a.rounds.Disturbed() >= a.at:
		t.attempt = nil
		return
	case a.isCandidate:
	case successor.Role == node.CandidateRole:
		a.isCandidate, a.deadline = true, min(a.deadline, now+a.pace.Retry-a.pace.Heartbeat) // then others time out
		a.from = now
		a.restart(now)
	case leader.Role != node.LeaderRole || leader.Term != a.initial.Term:
		t.attempt = nil
		return
	case successor.Last < a.initial.Last || successor.Applied < a.initial.Committed:
		a.restart(now + a.pace.Heartbeat) // the leader may hear of its progress only then
	}
	if received != a.received {
		a.received = received
		a.restart(now)
	}
	if now < a.deadline {
		_, rounds := a.measure(now, a.pace.Retry)
		a.hadTime = a.idle || rounds >= electionRounds || !a.isCandidate && rounds >= offerRounds
		return
	}
	t.attempt = nil
	switch {
	case !a.hadTime || a.from >= now:
	case !a.isCandidate:
		c.violate(transferStarves, a.from, "%s was asked to transfer the leadership to %s, which has caught up; %[2]s has not run for election",
			sim.Name(a.leader), sim.Name(a.to))
	default:
		t.lost++
		if t.lost >= lostTransfers {
			c.violate(transferStarves, a.from, "%d transfers in a row have failed; in the last, %s was to follow %s, and has not won the election",
				t.lost, sim.Name(a.to), sim.Name(a.leader))
		}
	}
}
