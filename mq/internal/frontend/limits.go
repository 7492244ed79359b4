package frontend

import (
	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/local"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Each server checks the limits of queues, exchanges and bindings against its own replica. They are
// no rule of the replicated queue. So servers with different limits or releases agree on every
// command, and stored data above a limit still opens.

// inspector is a queue with a replica in this process.
type inspector interface {
	Inspect(read func(*mq.Machine, local.Status)) error
}

// quota is the state of one limit.
type quota struct {
	turn   chan struct{} // has an element while a goroutine uses credit
	credit int           // declarations that are admitted without a look at the replica
}

// quotas has one quota for each limit.
type quotas struct{ queues, exchanges, bindings quota }

func newQuotas() quotas {
	one := func() quota { return quota{turn: make(chan struct{}, 1)} }
	return quotas{one(), one(), one()}
}

// maxCredit keeps a server from missing too much of what the others declare.
const maxCredit = 256

// Admit returns a *budget.LimitError if a DeclareQueue, DeclareExchange or Bind would exceed its
// limit. What exists may always be declared again. Admit may wait for the queue.
func (g *Gateway) Admit(c mq.Command) error {
	replica, ok := g.Queue.(inspector)
	if !ok {
		return nil
	}
	q, limitErr := &g.quotas.bindings, budget.LimitError{Things: "bindings", Limit: g.Budget.Bindings}
	switch c.(type) {
	case mq.DeclareQueue:
		q, limitErr = &g.quotas.queues, budget.LimitError{Things: "queues", Limit: g.Budget.Queues}
	case mq.DeclareExchange:
		q, limitErr = &g.quotas.exchanges, budget.LimitError{Things: "exchanges", Limit: g.Budget.Exchanges}
	}
	q.turn <- struct{}{}
	defer func() { <-q.turn }()
	if q.credit > 0 {
		q.credit--
		return nil
	}
	var adds bool
	var existing int
	inspect := func() { // after an error, the command fails too
		_ = replica.Inspect(func(m *mq.Machine, _ local.Status) { adds, existing = m.Adds(c) })
	}
	inspect()
	if existing > limitErr.Limit/2 { // near the limit, the commands that are under way count too
		_, _ = front.Ask(g, mq.DescribeProducer{})
		inspect()
	}
	if adds && existing >= limitErr.Limit {
		return &limitErr
	}
	q.credit = min((limitErr.Limit-existing)/16, maxCredit)
	return nil
}
