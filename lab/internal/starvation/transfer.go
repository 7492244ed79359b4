package starvation

import (
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// A leader may abandon a slow leadership transfer, and the next attempt may well succeed. We
// therefore check each attempt separately, in two steps: the successor must start an election, and
// it must then win. A step counts as failed only if enough fault-free rounds passed before its
// deadline.

const (
	// offerRounds and electionRounds are the rounds of message exchange allowed for the target of a
	// leadership transfer to start an election and to win it.
	offerRounds, electionRounds = 8, 16
	// lostTransfers is the number of consecutive elections that successors must lose before we
	// report a violation. A single loss may be bad luck, if another server's election timer expires
	// at the same time.
	lostTransfers = 2
)

// transfers tracks the leadership transfers in a run.
type transfers struct {
	attempt  *transferAttempt   // nil if no transfer is being checked
	requests []transferRequests // indexed by server ID
	lost     int                // consecutive elections lost by successors
}

// transferRequests tracks the transfer requests sent to one server. If the server does not respond
// to a request immediately, a transfer is in progress until it does. The server may reject other
// requests in the meantime.
type transferRequests struct {
	term       uint64 // server's term at the last request
	handling   bool   // the last handler call was for a request, and has not responded to it
	inProgress bool
}

// nextCall is called before each call to the server's handler. By then, all messages from the
// previous call have been sent.
func (r *transferRequests) nextCall() {
	r.inProgress = r.inProgress || r.handling
	r.handling = false
}

// responded records a response from the server, either to the request that it is currently handling
// or to an earlier request.
func (r *transferRequests) responded() {
	r.inProgress = r.inProgress && r.handling
	r.handling = false
}

// transferAttempt tracks a leadership transfer that is being checked.
type transferAttempt struct {
	stall
	leader, to  node.ID
	at          time.Duration // when the leader received the request
	initial     node.Status   // leader's status when it received the request
	pace        node.Pace
	received    int           // snapshot bytes that the successor has received
	deadline    time.Duration // deadline for the current step
	hadTime     bool          // the current step has had enough rounds to complete
	isCandidate bool          // the successor has started an election
}

// transferRequested is called just before a server handles a transfer request. We track requests to
// every server, because a new leader may receive one before the next periodic check notices that it
// leads.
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

// checkTransfer checks the progress of the current leadership transfer. It is called after every
// call to a server's handler during the attempt.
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
		// Shorten the deadline, because other servers may start competing elections after one
		// election timeout.
		a.isCandidate, a.deadline = true, min(a.deadline, now+a.pace.Retry-a.pace.Heartbeat)
		a.from = now
		a.restart(now)
	case leader.Role != node.LeaderRole || leader.Term != a.initial.Term:
		t.attempt = nil
		return
	case successor.Last < a.initial.Last || successor.Applied < a.initial.Committed:
		a.restart(now + a.pace.Heartbeat) // the leader may not learn of the progress until the next heartbeat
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
		c.violate(transferStarves, a.from, "%s was asked to transfer leadership to %s, which is up to date, but %[2]s did not start an election",
			blame.Server(a.leader), blame.Server(a.to))
	default:
		t.lost++
		if t.lost >= lostTransfers {
			c.violate(transferStarves, a.from, "%d consecutive leadership transfers failed; in the last one, %s was to replace %s, but did not win the election",
				t.lost, blame.Server(a.to), blame.Server(a.leader))
		}
	}
}
