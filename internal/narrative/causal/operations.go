package causal

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Operation is an operation that a client invoked.
type Operation struct {
	Client        node.ID
	Called, Ended time.Duration
	Write         bool
	Directed      bool   // whether a script chose the servers that the client contacts
	Completed     bool   // whether the client received a response
	GaveUp        bool   // whether a script's client stopped waiting before the run ended
	Result        string // short description of the response
}

// AttemptsOf returns the messages with which a client requested an operation, in order.
func (g *Graph) AttemptsOf(o Operation) (attempts []*Journey) {
	for _, m := range g.SentIn(g.FirstCallAt(o.Called), g.FirstCallAt(o.Ended+1)-1) {
		if m.From == o.Client && (attempts == nil || m.Request == attempts[0].Request) {
			attempts = append(attempts, m)
		}
	}
	return attempts
}

// ReplyTo returns the message that completed an operation, or nil.
func (g *Graph) ReplyTo(o Operation) (reply *Journey) {
	if !o.Completed {
		return nil
	}
	// A client with multiple sessions may receive several replies at the same time.
	var requests []int32
	for _, m := range g.SentIn(g.FirstCallAt(o.Called), g.FirstCallAt(o.Called+1)-1) {
		if m.From == o.Client {
			requests = append(requests, m.Request)
		}
	}
	for call := g.FirstCallAt(o.Ended); call < g.FirstCallAt(o.Ended+1); call++ {
		m := g.Deliveries[call]
		if m != nil && m.To == o.Client && !m.Redirects && (reply == nil || slices.Contains(requests, m.Request)) {
			reply = m
		}
	}
	return reply
}
