package sim

import (
	"fmt"

	"quorumlab/node"
)

// Request makes the selected clients send a request immediately. It has no effect on a client that
// does not implement [Requester].
type Request struct {
	Instant
	From Target `json:"from"`
	// To selects the server that receives the request. If empty, the client chooses the server.
	To Target `json:"to,omitempty"`
}

// Requester is implemented by clients that can send a request on demand, in response to a [Request]
// fault.
type Requester interface {
	// RequestTimer returns the timer that, when it fires, makes the client send a request to the
	// given server. If server is zero, the client chooses the server.
	RequestTimer(server node.ID) node.Timer
}

// Kind implements Fault.
func (Request) Kind() string { return "request" }

func (Request) traits() Traits { return Traits{Affects: PartPower} }

// Label implements Fault.
func (f Request) Label() string {
	if f.To == "" {
		return fmt.Sprintf("%s sends a request", f.From)
	}
	return fmt.Sprintf("%s sends a request to %s", f.From, f.To)
}

func (f Request) String() string { return fmt.Sprintf("%s, %v", f.Label(), f.Instant) }

func (f Request) validate() error {
	return allValid(f.Instant.validate(), f.From.validate("from"), f.To.validateOptional("to"))
}

func (f Request) begin(w *World, s *stream) effect {
	from, servers := w.resolve(f.From, s), []node.ID{0}
	if f.To != "" {
		servers = nil
		to := w.resolve(f.To, s)
		for _, m := range w.servers {
			if to.has(m) {
				servers = append(servers, m.id)
			}
		}
	}
	for _, m := range w.clients {
		if client, ok := m.handler.(Requester); ok && from.has(m) {
			for _, server := range servers {
				m.SetTimer(client.RequestTimer(server), 0)
				w.beginning.hit(m)
			}
		}
	}
	return effect{}
}
