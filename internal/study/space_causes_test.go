package study

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// knownCause is a reason why Raft and Paxos differ on equal terms. docs/terms.md lists the same.
type knownCause struct {
	name     string
	mayApply func(s lab.Scenario) bool
	remove   func(s *Study) // makes the study a control experiment

	example string // a case in which it matters
	shownBy Measure
	seeds   int
}

var knownCauses = []knownCause{
	{
		name: "for who can lead",
		mayApply: func(s lab.Scenario) bool {
			set, _ := s.Changed()
			return strings.Contains(strings.Join(set, " "), "constrained-election")
		},
		remove:  func(s *Study) { s.Protocols = []lab.Protocol{s.Protocols[0], withUpToDateLeaders(s.Protocols[1])} },
		example: "steady clients=2 faults=constrained-election,start=1s,end=4s,lag=500ms duration=5s", shownBy: Leaderless, seeds: 8,
	},
	{
		name:     "for catching up from a snapshot", // an acceptor takes new commands meanwhile, and a follower can't
		mayApply: func(s lab.Scenario) bool { return s.Settings.SnapshotEvery > 0 },
		remove:   func(s *Study) { s.Scenario.Settings.SnapshotEvery = 0 },
		example:  "queue-failover publish-rate=500 duration=3s faults=crash,start=1s,end=1.5s,target=S1+S2", shownBy: Messages, seeds: 4,
	},
	{
		name:     "for split votes",
		mayApply: func(lab.Scenario) bool { return true },
		remove: func(s *Study) {
			s.Protocols = []lab.Protocol{withOneCandidate(s.Protocols[0], raft.ElectionTimer), withOneCandidate(s.Protocols[1], paxos.LeaderTimer)}
		},
		example: "leader-crash servers=3 latency=40ms rate=2", shownBy: Leaderless, seeds: 100,
	},
	{
		name: "for holes in the log",
		mayApply: func(s lab.Scenario) bool {
			median, p99 := s.World.Network.Latency.Typical()
			return s.World.Network.Loss > 0 || median != p99
		},
		remove:  func(s *Study) { s.Protocols = []lab.Protocol{s.Protocols[0], withoutHoles(s.Protocols[1])} },
		example: "steady latency=exponential(1ms) sync=0s clients=64 think=0s duration=400ms", shownBy: p50, seeds: 4,
	},
}

// withoutFormats returns Raft and Paxos without the one cause that is in every run: the formats of their messages.
func withoutFormats() []lab.Protocol {
	return []lab.Protocol{withOneFormat(lab.Raft), withOneFormat(lab.Paxos)}
}

// withOneFormat gives all messages between servers the same length, apart from their commands.
func withOneFormat(p lab.Protocol) lab.Protocol {
	original := p.Server
	p.Invariants = nil // they need the original type
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		server := original(servers, machine, settings)
		return func(env node.Env) node.Handler { return unwrapping{server(wrapping{env}).(leadingHandler)} }
	}
	return p
}

type envelope struct{ node.Message }

func (e envelope) TypeName() string { return reflect.TypeOf(e.Message).Name() }

func (e envelope) Content() node.Content {
	if reporter, ok := e.Message.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}

func (e envelope) Size() int {
	var requests []rsm.Request
	switch m := e.Message.(type) {
	case raft.AppendEntries:
		for _, entry := range m.Entries {
			requests = append(requests, entry.Request)
		}
	case paxos.Accept:
		requests = m.Requests
	case paxos.CatchUp:
		requests = m.Requests
	}
	size := 40
	for _, r := range requests {
		size += r.Size()
	}
	return size
}

type wrapping struct{ node.Env }

func (w wrapping) Send(to node.ID, m node.Message) {
	if _, toClient := m.(rsm.Reply); !toClient {
		m = envelope{m}
	}
	w.Env.Send(to, m)
}

type unwrapping struct{ leadingHandler }

func (u unwrapping) Receive(from node.ID, m node.Message) {
	if e, ok := m.(envelope); ok {
		m = e.Message
	}
	u.leadingHandler.Receive(from, m)
}

// leadingHandler is a server of Raft or Paxos, as far as a study looks at it.
type leadingHandler interface {
	node.Handler
	node.Leader
	node.TimerNamer
	node.StatusReporter
}

// withOneCandidate lets only one server at a time run for election.
func withOneCandidate(p lab.Protocol, election node.Timer) lab.Protocol {
	original := p.Server
	p.Invariants = nil // they need the original type
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		server := original(servers, machine, settings)
		shared := &candidacy{timer: election, timeout: cmp.Or(settings.ElectionTimeout, 150*ms)}
		return func(env node.Env) node.Handler { return &soleCandidate{server(env).(leadingHandler), env, shared} }
	}
	return p
}

// candidacy is the right to run for election. It passes on when its holder has won, or can't win.
type candidacy struct {
	timer   node.Timer
	timeout time.Duration
	holder  node.ID
	until   time.Duration
}

type soleCandidate struct {
	leadingHandler
	env node.Env
	*candidacy
}

func (s *soleCandidate) Timeout(t node.Timer) {
	now := s.env.Now()
	_, leads := s.Leads()
	switch {
	case leads:
		s.until = min(s.until, now+s.timeout/2)
	case t != s.timer:
	case now >= s.until:
		s.holder = s.env.ID()
		s.until = now + 60*s.timeout
	case s.holder != s.env.ID():
		s.env.SetTimer(t, s.timeout+time.Duration(s.env.Rand().Int64N(int64(s.timeout))))
		return
	}
	s.leadingHandler.Timeout(t)
}

// withUpToDateLeaders makes acceptors of Paxos ignore a candidate that has missed commands, as voters of Raft
// do. The protocol must be one of withOneFormat.
func withUpToDateLeaders(p lab.Protocol) lab.Protocol {
	original := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		server := original(servers, machine, settings)
		return func(env node.Env) node.Handler { return strictVoter{server(env).(leadingHandler)} }
	}
	return p
}

type strictVoter struct{ leadingHandler }

func (v strictVoter) Receive(from node.ID, m node.Message) {
	e, _ := m.(envelope)
	if prepare, ok := e.Message.(paxos.Prepare); !ok || prepare.First > paxos.Slot(v.Status().Committed) {
		v.leadingHandler.Receive(from, m)
	}
}

// withoutHoles makes acceptors of Paxos answer for a slot only when they have all earlier ones, as
// followers of Raft do. The protocol must be one of withOneFormat.
func withoutHoles(p lab.Protocol) lab.Protocol {
	original := p.Server
	p.Invariants = nil
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		server := original(servers, machine, settings)
		return func(env node.Env) node.Handler {
			ordered := &orderedAnswers{Env: env}
			return &orderedAcceptor{server(ordered).(leadingHandler), ordered}
		}
	}
	return p
}

type orderedAcceptor struct {
	leadingHandler
	answers *orderedAnswers
}

func (a *orderedAcceptor) Receive(from node.ID, m node.Message) {
	a.leadingHandler.Receive(from, m)
	a.answers.chosen = paxos.Slot(a.Status().Committed)
	a.answers.complete = max(a.answers.complete, a.answers.chosen)
	e, _ := m.(envelope)
	if accept, ok := e.Message.(paxos.Accept); ok && a.answers.waitedLikeRaft() {
		a.answers.complete = max(a.answers.complete, accept.Chosen)
	}
	a.answers.release()
}

// waitedLikeRaft reports whether a follower of Raft would have asked for the lost message by now. An
// acceptor is in no hurry to get a value that is chosen. Without this limit, the control would keep it
// silent until the next heartbeat, and so for longer than any follower.
func (o *orderedAnswers) waitedLikeRaft() bool {
	return len(o.held) >= 3 && o.Now()-o.heldSince > 5*time.Millisecond
}

// orderedAnswers holds back each Accepted that lies behind a hole.
type orderedAnswers struct {
	node.Env
	ballot    paxos.Ballot
	chosen    paxos.Slot
	complete  paxos.Slot // the acceptor has all slots up to here
	held      []paxos.Accepted
	heldSince time.Duration // when it last answered, or began to hold back
}

func (o *orderedAnswers) Send(to node.ID, m node.Message) {
	e, _ := m.(envelope)
	accepted, ok := e.Message.(paxos.Accepted)
	if !ok {
		o.Env.Send(to, m)
		return
	}
	if accepted.Ballot != o.ballot {
		o.ballot = accepted.Ballot
		o.complete = o.chosen
		o.held = nil
	}
	if len(o.held) == 0 {
		o.heldSince = o.Now()
	}
	o.held = append(o.held, accepted)
	slices.SortStableFunc(o.held, func(a, b paxos.Accepted) int { return cmp.Compare(a.First, b.First) })
	o.release()
}

func (o *orderedAnswers) release() {
	for len(o.held) > 0 && o.held[0].First <= o.complete+1 {
		m := o.held[0]
		o.held = o.held[1:]
		o.heldSince = o.Now()
		o.complete = max(o.complete, m.Last)
		m.First = 1 // the answer covers all earlier slots
		o.Env.Send(m.Ballot.Server(), envelope{m})
	}
}
