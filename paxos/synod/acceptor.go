package synod

import (
	"fmt"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// Acceptor implements the acceptor role as a node.Handler. An acceptor must remember its promises
// and accepted proposals "even if it fails and then restarts" (Paxos Made Simple §2.2), so it
// responds only once they are durable.
type Acceptor struct {
	env    node.Env
	config Config
	log    *wal.Log

	promised Number   // highest number promised; proposals with lower numbers are rejected
	accepted Proposal // the most recently accepted proposal
}

// NewAcceptor returns an acceptor. It panics if the configuration is invalid.
func NewAcceptor(env node.Env, config Config) *Acceptor {
	config.must()
	return &Acceptor{env: env, config: config}
}

// Start implements node.Handler.
func (a *Acceptor) Start() {
	log, records, err := wal.Open(a.env, "acceptor")
	if err != nil {
		a.env.Exit(err)
		return
	}
	a.log = log
	for _, b := range records {
		p, err := decodeProposal(b)
		if err != nil {
			a.env.Exit(err)
			return
		}
		a.promised = p.Number
		if p.Value != "" {
			a.accepted = p
		}
	}
	a.log.Flush()
}

// Receive implements node.Handler.
func (a *Acceptor) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case Prepare:
		a.receivePrepare(from, m)
	case Accept:
		a.receiveAccept(from, m)
	}
	a.log.Flush()
}

// receivePrepare implements phase 1b: "If an acceptor receives a prepare request with
// number n greater than that of any prepare request to which it has already
// responded, then it responds to the request with a promise not to accept any
// more proposals numbered less than n and with the highest-numbered proposal (if
// any) that it has accepted" (Paxos Made Simple §2.2).
func (a *Acceptor) receivePrepare(from node.ID, m Prepare) {
	if m.Number < a.promised {
		a.env.Send(from, Nack{Number: m.Number, Promised: a.promised})
		return
	}
	if m.Number > a.promised && !a.write(Proposal{Number: m.Number}) {
		return
	}
	a.promised = m.Number // an equal number indicates a duplicate Prepare
	a.log.Send(from, Promise{Number: m.Number, Accepted: a.accepted})
}

// receiveAccept implements phase 2b: an acceptor accepts a proposal "unless it has already
// responded to a prepare request having a number greater than n" (Paxos Made Simple §2.2).
// Accepting a proposal also promises its number. Otherwise, the acceptor might later accept a
// lower-numbered proposal, and would no longer report the highest.
func (a *Acceptor) receiveAccept(from node.ID, m Accept) {
	if m.Proposal.Number < a.promised {
		a.env.Send(from, Nack{Number: m.Proposal.Number, Promised: a.promised})
		return
	}
	if m.Proposal != a.accepted && !a.write(m.Proposal) {
		return
	}
	a.promised, a.accepted = m.Proposal.Number, m.Proposal
	a.log.Send(from, Accepted(m))
	for _, learner := range a.config.Learners {
		a.log.Send(learner, Accepted(m))
	}
}

// write appends an accepted proposal to the log, or a promise if p has no value. It returns false
// if the disk fails.
func (a *Acceptor) write(p Proposal) bool {
	if err := a.log.Append(encodeProposal(p)); err != nil {
		a.env.Exit(err)
		return false
	}
	return true
}

// Timeout implements node.Handler. An acceptor has no timers.
func (a *Acceptor) Timeout(node.Timer) {}

// Synced implements node.Handler.
func (a *Acceptor) Synced(s node.Sync, err error) {
	if err := a.log.Synced(s, err); err != nil {
		a.env.Exit(err)
	}
}

func (a *Acceptor) String() string {
	return fmt.Sprintf("acceptor: promised %v, accepted %v", a.promised, a.accepted)
}
