package frontend

import (
	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/local"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Each server enforces the limits on the number of queues, exchanges and bindings by checking its
// local replica. The limits are not part of the replicated state machine, so servers with different
// limits or releases still agree on the result of every command, and stored data that exceeds a
// limit can still be loaded.

// inspector is implemented by queues that have a replica in this process.
type inspector interface {
	Inspect(read func(*mq.Machine, local.Status)) error
}

// quota holds the state needed to enforce the limit on the number of queues, exchanges or bindings.
type quota struct {
	turn   chan struct{} // semaphore that guards credit
	credit int           // declarations that may be admitted without checking the replica
}

// quotas contains the quotas for queues, exchanges and bindings.
type quotas struct{ queues, exchanges, bindings quota }

func newQuotas() quotas {
	one := func() quota { return quota{turn: make(chan struct{}, 1)} }
	return quotas{one(), one(), one()}
}

// maxCredit limits how many declarations a server admits before it recounts the existing objects,
// so that it soon notices declarations made through other servers.
const maxCredit = 256

// Admit returns a *budget.LimitError if a DeclareQueue, DeclareExchange or Bind command would
// exceed the corresponding limit. Redeclaring an existing object is always allowed. Admit may block
// while it waits for the queue.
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
	inspect := func() { // if Inspect fails, the command will fail too
		_ = replica.Inspect(func(m *mq.Machine, _ local.Status) { adds, existing = m.Adds(c) })
	}
	inspect()
	if existing > limitErr.Limit/2 { // near the limit, wait for in-flight commands so that they are counted
		_, _ = front.Ask(g, mq.DescribeProducer{})
		inspect()
	}
	if adds && existing >= limitErr.Limit {
		return &limitErr
	}
	q.credit = min((limitErr.Limit-existing)/16, maxCredit)
	return nil
}
