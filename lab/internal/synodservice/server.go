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
func (o *recordingEnv) Send(to node.ID, m node.Message) {
	o.adapter.sent = append(o.adapter.sent, m)
	o.Env.Send(to, m)
}

// Start implements node.Handler.
func (d *server) Start() {
	if d.role != nil {
		d.role.Start()
	}
}

// Receive implements node.Handler.
func (d *server) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok {
		d.receiveRequest(from, r)
	} else if d.role != nil {
		d.role.Receive(from, m)
	}
	d.answer()
}

// receiveRequest handles a client's request. Reads go to a learner. It asks the proposers to
// propose the client's value, because there may be no other.
func (d *server) receiveRequest(from node.ID, r rsm.Request) {
	id := d.env.ID()
	isProposer, isLearner := slices.Contains(d.roles.Proposers, id), slices.Contains(d.roles.Learners, id)
	switch to := d.addressee(r); {
	case r.ReadOnly && isProposer && slices.Contains(d.roles.Learners, from):
		d.propose(r)
	case to != id:
		d.env.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.NotLeader, Leader: to})
	default:
		d.waiting = slices.DeleteFunc(d.waiting, func(p pendingRequest) bool { return p.request.Client == r.Client })
		d.waiting = append(d.waiting, pendingRequest{from, r})
		if !isLearner {
			d.propose(r)
		} else if d.known() == "" {
			for _, proposer := range d.roles.Proposers {
				d.env.Send(proposer, r)
			}
		}
	}
}

// addressee returns the proposer that a value belongs to, or a learner for reads.
func (d *server) addressee(r rsm.Request) node.ID {
	to := d.roles.Proposers
	if r.ReadOnly {
		to = d.roles.Learners
	}
	if len(to) == 0 {
		return 0
	}
	return to[int(r.Command[0])%len(to)]
}

// propose starts a proposer, unless it already has a value.
func (d *server) propose(r rsm.Request) {
	if d.role == nil {
		value := synod.Value(r.Command)
		d.values = append(d.values, value)
		d.role = synod.NewProposer(d.env, d.roles, value)
		d.role.Start()
	}
}

// known returns the chosen value, or none.
func (d *server) known() synod.Value {
	switch role := d.role.(type) {
	case *synod.Learner:
		return role.Learned()
	case *synod.Proposer:
		if value, done := role.Done(); done {
			return value
		}
	}
	return ""
}

// answer answers the waiting clients if the value is known.
func (d *server) answer() {
	value := d.known()
	if value == "" {
		return
	}
	for _, p := range d.waiting {
		d.env.Send(p.from, rsm.Reply{Client: p.request.Client, Sequence: p.request.Sequence, Status: rsm.OK, Result: []byte(value)})
	}
	d.waiting = nil
}

// Timeout implements node.Handler.
func (d *server) Timeout(t node.Timer) {
	d.role.Timeout(t)
	d.answer()
}

// Synced implements node.Handler.
func (d *server) Synced(s node.Sync, err error) {
	d.role.Synced(s, err)
	d.answer()
}

// Legend implements node.LegendReporter.
func (d *server) Legend() node.Legend { return synod.Legend() }

// MessageTypes implements node.MessageLister.
func (d *server) MessageTypes() []string { return (*synod.Proposer)(nil).MessageTypes() }

// MessagePurposes implements node.PurposeLister.
func (d *server) MessagePurposes() [node.Purposes]string { return synod.FaultTargets().Messages }

// Insight implements node.InsightReporter.
func (d *server) Insight() node.Insight {
	if role, ok := d.role.(node.InsightReporter); ok {
		return role.Insight()
	}
	return node.Insight{Role: "proposer"}
}

// String returns the role's state.
func (d *server) String() string {
	if d.role == nil {
		return "proposer without a value"
	}
	return peek.State(d.role)
}

// Invariants passes messages and values to the invariants of the Synod.
type Invariants struct{ judge *synod.Invariants }

// Check implements lab.Invariants.
func (v *Invariants) Check(id node.ID, h node.Handler) error {
	d := h.(*server)
	if v.judge == nil {
		v.judge = synod.NewInvariants(d.roles)
	}
	for _, value := range d.values {
		v.judge.Proposes(value)
	}
	said := d.sent
	d.values, d.sent = nil, nil
	for _, m := range said {
		if err := v.judge.Sent(id, m); err != nil {
			return err
		}
	}
	if d.role == nil {
		return nil
	}
	return v.judge.Check(id, d.role)
}

// Invariants implements node.InvariantLister.
func (*Invariants) Invariants() []node.Invariant { return (*synod.Invariants)(nil).Invariants() }

// CheckAll implements lab.Invariants.
func (v *Invariants) CheckAll() error { return nil }
