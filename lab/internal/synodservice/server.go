// Package synodservice adapts the single-decree Paxos (Synod) protocol to the request interface
// that package lab's clients use.
package synodservice

import (
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/rsm"
)

// server wraps a Synod proposer, acceptor or learner so that clients can send it requests. A
// proposer starts when a client sends it a value, and any machine that knows the chosen value
// responds to its waiting clients.
type server struct {
	env     node.Env
	roles   synod.Config
	routing Routing
	role    node.Handler // nil for a proposer that has no value yet

	waiting []pendingRequest
	sent    []node.Message // messages sent since the last check
	values  []synod.Value  // values received from clients since the last check
}

// pendingRequest is a client request that is waiting for a response.
type pendingRequest struct {
	from    node.ID
	request rsm.Request
}

// Routing determines which proposer handles a client's value.
type Routing int

const (
	ByValue    Routing = iota // each value belongs to one proposer, which spreads random clients evenly
	ByReceiver                // any proposer handles the values that it receives, so a script can select one
)

// New returns a handler for the role that roles assigns to env's ID.
func New(env node.Env, roles synod.Config, routing Routing) node.Handler {
	d := &server{roles: roles, routing: routing}
	d.env = &recordingEnv{env, d}
	switch id := env.ID(); {
	case slices.Contains(roles.Acceptors, id):
		d.role = synod.NewAcceptor(d.env, roles)
	case slices.Contains(roles.Learners, id):
		d.role = synod.NewLearner(d.env, roles)
	}
	return d
}

// recordingEnv is a node.Env that records outgoing messages for the invariant checks.
type recordingEnv struct {
	node.Env
	adapter *server
}

// Send implements node.Env.
func (e *recordingEnv) Send(to node.ID, m node.Message) {
	e.adapter.sent = append(e.adapter.sent, m)
	e.Env.Send(to, m)
}

// Start implements node.Handler.
func (s *server) Start() {
	if s.role != nil {
		s.role.Start()
	}
}

// Receive implements node.Handler.
func (s *server) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok {
		s.receiveRequest(from, r)
	} else if s.role != nil {
		s.role.Receive(from, m)
	}
	s.respond()
}

// receiveRequest handles a client request. Reads are served by a learner. If the learner does not
// know the chosen value, it forwards the request to the proposers, because no value may have been
// proposed yet.
func (s *server) receiveRequest(from node.ID, r rsm.Request) {
	id := s.env.ID()
	isProposer, isLearner := slices.Contains(s.roles.Proposers, id), slices.Contains(s.roles.Learners, id)
	switch to := s.addressee(r); {
	case r.ReadOnly && isProposer && slices.Contains(s.roles.Learners, from):
		s.propose(r)
	case to != id:
		s.env.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.NotLeader, Leader: to})
	default:
		s.waiting = slices.DeleteFunc(s.waiting, func(p pendingRequest) bool { return p.request.Client == r.Client })
		s.waiting = append(s.waiting, pendingRequest{from, r})
		if !isLearner {
			s.propose(r)
		} else if s.known() == "" {
			for _, proposer := range s.roles.Proposers {
				s.env.Send(proposer, r)
			}
		}
	}
}

// addressee returns the machine responsible for a request: a learner for a read, and a proposer
// otherwise.
func (s *server) addressee(r rsm.Request) node.ID {
	to := s.roles.Proposers
	if r.ReadOnly {
		to = s.roles.Learners
	}
	if len(to) == 0 {
		return 0
	}
	if s.routing == ByReceiver && slices.Contains(to, s.env.ID()) {
		return s.env.ID()
	}
	return to[int(r.Command[0])%len(to)]
}

// propose starts the proposer with the request's value, unless it is already running.
func (s *server) propose(r rsm.Request) {
	if s.role == nil {
		value := synod.Value(r.Command)
		s.values = append(s.values, value)
		s.role = synod.NewProposer(s.env, s.roles, value)
		s.role.Start()
	}
}

// known returns the chosen value, or "" if this machine has not learned it.
func (s *server) known() synod.Value {
	switch role := s.role.(type) {
	case *synod.Learner:
		return role.Learned()
	case *synod.Proposer:
		if value, done := role.Done(); done {
			return value
		}
	}
	return ""
}

// respond replies to all waiting clients once the chosen value is known.
func (s *server) respond() {
	value := s.known()
	if value == "" {
		return
	}
	for _, p := range s.waiting {
		s.env.Send(p.from, rsm.Reply{Client: p.request.Client, Sequence: p.request.Sequence, Status: rsm.OK, Result: []byte(value)})
	}
	s.waiting = nil
}

// Timeout implements node.Handler.
func (s *server) Timeout(t node.Timer) {
	s.role.Timeout(t)
	s.respond()
}

// Synced implements node.Handler.
func (s *server) Synced(sync node.Sync, err error) {
	s.role.Synced(sync, err)
	s.respond()
}

// Legend implements node.LegendReporter.
func (s *server) Legend() node.Legend { return synod.Legend() }

// MessageTypes implements node.MessageLister.
func (s *server) MessageTypes() []string { return (*synod.Proposer)(nil).MessageTypes() }

// MessagePurposes implements node.PurposeLister.
func (s *server) MessagePurposes() [node.Purposes]string { return synod.FaultTargets().Messages }

// Insight implements node.InsightReporter.
func (s *server) Insight() node.Insight {
	if role, ok := s.role.(node.InsightReporter); ok {
		return role.Insight()
	}
	return node.Insight{Role: "proposer"}
}

// String describes the state of the wrapped proposer, acceptor or learner.
func (s *server) String() string {
	if s.role == nil {
		return "proposer without a value"
	}
	return peek.State(s.role)
}

// Invariants adapts synod.Invariants to lab.Invariants, by passing it the values proposed and the
// messages sent by each server.
type Invariants struct{ checker *synod.Invariants }

// Check implements lab.Invariants.
func (inv *Invariants) Check(id node.ID, h node.Handler) error {
	if err := inv.check(id, h); err != nil {
		return blame.Wrap(err, blame.Servers(id))
	}
	return nil
}

func (inv *Invariants) check(id node.ID, h node.Handler) error {
	d := h.(*server)
	if inv.checker == nil {
		inv.checker = synod.NewInvariants(d.roles)
	}
	for _, value := range d.values {
		inv.checker.Proposes(value)
	}
	sent := d.sent
	d.values, d.sent = nil, nil
	for _, m := range sent {
		if err := inv.checker.Sent(id, m); err != nil {
			return err
		}
	}
	if d.role == nil {
		return nil
	}
	return inv.checker.Check(id, d.role)
}

// Invariants implements node.InvariantLister.
func (*Invariants) Invariants() []node.Invariant { return (*synod.Invariants)(nil).Invariants() }

// CheckAll implements lab.Invariants.
func (inv *Invariants) CheckAll() error { return nil }
