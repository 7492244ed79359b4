// Package synodservice lets the lab's clients use the Synod, which chooses a single value.
package synodservice

import (
	"slices"

	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/rsm"
)

// server lets clients talk to a machine of the Synod. A proposer starts when a client gives
// it a value. Machines that know the chosen value answer the waiting clients.
type server struct {
	env   node.Env
	roles synod.Config
	role  node.Handler // nil for a proposer without a value

	waiting []pendingRequest
	sent    []node.Message // messages sent since the last check
	values  []synod.Value  // values from clients since the last check
}

// pendingRequest is a request that waits for an answer.
type pendingRequest struct {
	from    node.ID
	request rsm.Request
}

// New returns the machine with the role that its ID has.
func New(env node.Env, roles synod.Config) node.Handler {
	d := &server{roles: roles}
	d.env = &recordingEnv{env, d}
	switch id := env.ID(); {
	case slices.Contains(roles.Acceptors, id):
		d.role = synod.NewAcceptor(d.env, roles)
	case slices.Contains(roles.Learners, id):
		d.role = synod.NewLearner(d.env, roles)
	}
	return d
}

// recordingEnv is an environment that records the messages sent, for the invariants.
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

// receiveRequest handles a client's request. Reads go to a learner. It asks the proposers to
// propose the client's value, because there may be no other.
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

// addressee returns the proposer that a value belongs to, or a learner for reads.
func (s *server) addressee(r rsm.Request) node.ID {
	to := s.roles.Proposers
	if r.ReadOnly {
		to = s.roles.Learners
	}
	if len(to) == 0 {
		return 0
	}
	return to[int(r.Command[0])%len(to)]
}

// propose starts a proposer, unless it already has a value.
func (s *server) propose(r rsm.Request) {
	if s.role == nil {
		value := synod.Value(r.Command)
		s.values = append(s.values, value)
		s.role = synod.NewProposer(s.env, s.roles, value)
		s.role.Start()
	}
}

// known returns the chosen value, or none.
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

// respond answers the waiting clients if the value is known.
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

// String returns the role's state.
func (s *server) String() string {
	if s.role == nil {
		return "proposer without a value"
	}
	return peek.State(s.role)
}

// Invariants passes messages and values to the invariants of the Synod.
type Invariants struct{ checker *synod.Invariants }

// Check implements lab.Invariants.
func (inv *Invariants) Check(id node.ID, h node.Handler) error {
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
