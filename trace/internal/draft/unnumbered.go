package draft

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// role provides the methods shared by all roles in the drafts without proposal numbers. These roles
// set no timers, and do not wait for syncs, because in step mode a sync always completes before any
// message is delivered.
type role struct{}

func (role) Start()                  {}
func (role) Timeout(node.Timer)      {}
func (role) Synced(node.Sync, error) {}

// MessageTypes orders the message types so that each has the same colour as its counterpart in
// package synod.
func (role) MessageTypes() []string { return []string{"Accept", "Query", "Accepted", "Report"} }

func (role) Legend() node.Legend { return node.Legend{Replies: []string{"Report", "Accepted"}} }

const valueFile = "accepted"

type acceptor struct {
	role
	env        node.Env
	learners   []node.ID
	keepsFirst bool
	accepted   synod.Value
}

func (a *acceptor) Start() {
	value, err := a.env.Disk().Read(valueFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.env.Exit(err)
	}
	a.accepted = synod.Value(value)
}

func (a *acceptor) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case Query:
		a.env.Send(from, Report{a.accepted})
	case Accept:
		a.receiveAccept(from, m)
	}
}

func (a *acceptor) receiveAccept(from node.ID, m Accept) {
	if a.keepsFirst && a.accepted != "" && a.accepted != m.Value {
		return
	}
	if err := a.env.Disk().Replace(valueFile, []byte(m.Value)); err != nil {
		a.env.Exit(err)
		return
	}
	a.env.Disk().Sync()
	a.accepted = m.Value
	a.env.Send(from, Accepted(m))
	for _, learner := range a.learners {
		a.env.Send(learner, Accepted(m))
	}
}

func (a *acceptor) Insight() node.Insight {
	if a.accepted == "" {
		return node.Insight{Role: "acceptor"}
	}
	value := string(a.accepted)
	return node.Insight{Role: "acceptor", Summary: "accepted " + value, Accepted: node.LogEntry{Command: value}}
}

func (a *acceptor) String() string { return "acceptor: accepted " + valueText(a.accepted) }

type learner struct {
	role
	config   synod.Config
	accepted map[synod.Value][]node.ID
	learned  synod.Value
}

func newLearner(config synod.Config) *learner {
	return &learner{config: config, accepted: make(map[synod.Value][]node.ID)}
}

func (l *learner) Receive(from node.ID, m node.Message) {
	accepted, ok := m.(Accepted)
	if !ok || l.learned != "" {
		return
	}
	l.accepted[accepted.Value] = add(l.accepted[accepted.Value], from)
	if isMajority(l.config, l.accepted[accepted.Value]) {
		l.learned = accepted.Value
	}
}

func (l *learner) Learned() synod.Value { return l.learned }

func (l *learner) Insight() node.Insight {
	if l.learned == "" {
		return node.Insight{Role: "learner"}
	}
	return node.Insight{Role: "learner", Summary: "has learned " + string(l.learned)}
}

func (l *learner) String() string { return "learner: has learned " + valueText(l.learned) }

// proposer makes a single attempt to get a value chosen, and learns the outcome in the same way as
// a learner.
type proposer struct {
	*learner
	env  node.Env
	own  synod.Value
	asks bool

	reporters []node.ID
	reported  synod.Value
	proposed  synod.Value
}

func (p *proposer) Start() {
	if p.asks {
		p.broadcast(Query{})
		return
	}
	p.propose()
}

func (p *proposer) Receive(from node.ID, m node.Message) {
	p.learner.Receive(from, m)
	report, ok := m.(Report)
	if !ok || p.proposed != "" {
		return
	}
	p.reporters = add(p.reporters, from)
	p.reported = cmp.Or(p.reported, report.Value)
	if isMajority(p.config, p.reporters) {
		p.propose()
	}
}

func (p *proposer) propose() {
	p.proposed = cmp.Or(p.reported, p.own)
	p.broadcast(Accept{p.proposed})
}

func (p *proposer) broadcast(m node.Message) {
	for _, acceptor := range p.config.Acceptors {
		p.env.Send(acceptor, m)
	}
}

func (p *proposer) Insight() node.Insight {
	in := p.learner.Insight()
	in.Role = "proposer of " + string(p.own)
	switch {
	case p.proposed == "":
		in.Summary = "asks"
	case p.learned == "":
		in.Summary = fmt.Sprintf("proposes %s, answers: %d", p.proposed, len(p.accepted[p.proposed]))
	}
	return in
}

func (p *proposer) String() string {
	in := p.Insight()
	return in.Role + ": " + in.Summary
}
