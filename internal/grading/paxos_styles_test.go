package grading_test

import (
	"maps"
	"slices"

	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// learner contains the code that two correct solutions share: applying commands, snapshots and catch-up.
type learner struct{ paper.State }

func (s *learner) Start() {
	s.Load()
	s.apply()
	s.wait()
}

func (s *learner) wait() {
	s.Env.SetTimer(paper.AttemptTimer, paper.MinPause+s.Env.Rand().N(paper.MinPause))
}

func (s *learner) majority(count int) bool { return 2*count > len(s.Servers) }

func (s *learner) knows(instance uint64) bool {
	return instance <= s.Applied || instance <= s.Last() && s.Entry(instance).Chosen
}

func (s *learner) learn(p paper.Proposal) {
	if !s.knows(p.Instance) {
		*s.Entry(p.Instance) = paper.Entry{Proposal: p, Chosen: true}
		s.apply()
	}
}

func (s *learner) apply() {
	if s.Applied < s.Log[0].Instance {
		if err := s.Machine.Restore(s.Snapshot); err != nil {
			panic(err)
		}
		s.Applied = s.Log[0].Instance
	}
	for s.knows(s.Applied + 1) {
		s.Applied++
		s.Machine.Apply(s.Entry(s.Applied).Value)
		if s.Applied-s.Log[0].Instance == s.SnapshotEvery {
			s.Snapshot = s.Machine.Snapshot()
			s.Log = s.Log[s.SnapshotEvery:]
		}
	}
}

func (s *learner) install(m paper.Snapshot) {
	if m.Instance > s.Applied {
		s.Entry(m.Instance)
		s.Log = s.Log[m.Instance-s.Log[0].Instance:]
		s.Snapshot = m.Data
		s.apply()
	}
}

// teach returns the messages that bring another server up to date, starting at instance first.
func (s *learner) teach(first uint64) (all []node.Message) {
	if base := s.Log[0].Instance; first <= base {
		all = append(all, paper.Snapshot{Instance: base, Data: s.Snapshot})
		first = base + 1
	}
	for i := first; i <= s.Applied; i++ {
		all = append(all, paper.Chosen{Proposal: s.Entry(i).Proposal})
	}
	return all
}

// report returns the Promise for a Prepare, whose instance must be in the log.
func (s *learner) report(m paper.Prepare) paper.Promise {
	p := paper.Promise{Ballot: m.Ballot}
	for i := m.Instance; i <= s.Last(); i++ {
		if s.Entry(i).Ballot != 0 {
			p.Accepted = append(p.Accepted, s.Entry(i).Proposal)
		}
	}
	return p
}

// reported returns the values that the promises require the leader to propose after the applied instances.
func (s *learner) reported() (values []rsm.Request) {
	var ballots []uint64
	for _, id := range s.Servers {
		for _, p := range s.Promises[id].Accepted {
			for s.Applied+uint64(len(values)) < p.Instance {
				values = append(values, rsm.Request{})
				ballots = append(ballots, 0)
			}
			if i := p.Instance - s.Applied - 1; p.Instance > s.Applied && p.Ballot > ballots[i] {
				ballots[i] = p.Ballot
				values[i] = p.Value
			}
		}
	}
	return values
}

func (s *learner) stepDown() {
	if s.Role == node.LeaderRole {
		s.Machine.Abandon(0)
	}
	s.Role = node.FollowerRole
	s.Leader = 0
	s.wait()
}

// gossipingPaxos is a correct solution whose acceptors notify all learners (§2.3). It handles messages
// to itself immediately, without the network.
type gossipingPaxos struct {
	learner
	local    []node.Message
	next     uint64
	open     map[uint64]paper.Proposal
	accepted map[paper.Accepted]map[node.ID]bool
}

func newGossipingPaxos(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &gossipingPaxos{learner: learner{paper.New(env, servers, machine, snapshotEvery)}, accepted: map[paper.Accepted]map[node.ID]bool{}}
}

func (s *gossipingPaxos) send(to node.ID, m node.Message) {
	if to == s.Env.ID() {
		s.local = append(s.local, m)
		return
	}
	s.Env.Send(to, m)
}

func (s *gossipingPaxos) sendToAll(m node.Message) {
	for _, id := range s.Servers {
		s.send(id, m)
	}
}

func (s *gossipingPaxos) handleLocal() {
	for len(s.local) > 0 {
		m := s.local[0]
		s.local = s.local[1:]
		s.handle(s.Env.ID(), m)
	}
}

func (s *gossipingPaxos) Timeout(t node.Timer) {
	switch leads := s.Role == node.LeaderRole; {
	case t == paper.HeartbeatTimer && leads:
		s.heartbeat()
	case t == paper.AttemptTimer && !leads:
		s.Ballot = (s.Promised>>8+1)<<8 | uint64(s.Env.ID())
		s.respect(s.Env.ID(), s.Ballot)
		s.Role = node.CandidateRole
		s.Promises = map[node.ID]paper.Promise{}
		s.sendToAll(paper.Prepare{Ballot: s.Ballot, Instance: s.Applied + 1})
	}
	s.handleLocal()
}

func (s *gossipingPaxos) heartbeat() {
	s.sendToAll(paper.Heartbeat{Ballot: s.Ballot, Applied: s.Applied})
	maps.DeleteFunc(s.open, func(instance uint64, _ paper.Proposal) bool { return s.knows(instance) })
	for _, instance := range slices.Sorted(maps.Keys(s.open)) {
		s.sendToAll(paper.Accept{Proposal: s.open[instance]})
	}
	s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
}

// respect promises a ballot or rejects it, and reports whether the ballot is now the promised ballot.
func (s *gossipingPaxos) respect(from node.ID, ballot uint64) bool {
	if ballot > s.Promised {
		s.Promised = ballot
		s.Persist()
		s.stepDown()
	}
	if ballot < s.Promised {
		s.send(from, paper.Nack{Promised: s.Promised})
	}
	return ballot == s.Promised
}

func (s *gossipingPaxos) Receive(from node.ID, m node.Message) {
	s.handle(from, m)
	s.handleLocal()
}

func (s *gossipingPaxos) handle(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		if s.Role != node.LeaderRole {
			s.Machine.Redirect(from, m, s.Leader)
		} else if s.Machine.Admit(from, m) {
			s.propose(m)
		}
	case paper.Prepare:
		if m.Instance <= s.Log[0].Instance {
			s.handle(from, paper.CatchUp{Instance: m.Instance})
		} else if s.respect(from, m.Ballot) {
			s.send(from, s.report(m))
		}
	case paper.Promise:
		s.countPromise(from, m)
	case paper.Accept:
		s.accept(from, m.Proposal)
	case paper.Accepted:
		s.countAccepted(from, m)
	case paper.Nack:
		s.respect(from, max(m.Promised, s.Promised))
	case paper.Heartbeat:
		if s.respect(from, m.Ballot) {
			s.Leader = from
			s.wait()
		}
		if m.Applied > s.Applied {
			s.send(from, paper.CatchUp{Instance: s.Applied + 1})
		}
	case paper.CatchUp:
		for _, lacking := range s.teach(m.Instance) {
			s.send(from, lacking)
		}
	case paper.Chosen:
		s.learn(m.Proposal)
	case paper.Snapshot:
		s.install(m)
	}
}

func (s *gossipingPaxos) countPromise(from node.ID, m paper.Promise) {
	if s.Role != node.CandidateRole || m.Ballot != s.Ballot {
		return
	}
	s.Promises[from] = m
	if !s.majority(len(s.Promises)) {
		return
	}
	s.Role = node.LeaderRole
	s.next = s.Applied + 1
	s.open = map[uint64]paper.Proposal{}
	s.heartbeat()
	for _, value := range s.reported() {
		s.propose(value)
	}
}

func (s *gossipingPaxos) propose(value rsm.Request) {
	s.open[s.next] = paper.Proposal{Instance: s.next, Ballot: s.Ballot, Value: value}
	s.sendToAll(paper.Accept{Proposal: s.open[s.next]})
	s.next++
}

func (s *gossipingPaxos) accept(from node.ID, p paper.Proposal) {
	switch {
	case !s.respect(from, p.Ballot):
	case p.Instance <= s.Applied:
		s.handle(from, paper.CatchUp{Instance: p.Instance})
	case s.knows(p.Instance):
		s.send(from, paper.Chosen{Proposal: s.Entry(p.Instance).Proposal})
	default:
		s.Entry(p.Instance).Proposal = p
		s.Persist()
		s.sendToAll(paper.Accepted{Ballot: p.Ballot, Instance: p.Instance})
	}
}

func (s *gossipingPaxos) countAccepted(from node.ID, m paper.Accepted) {
	if s.knows(m.Instance) {
		return
	}
	if s.accepted[m] == nil {
		s.accepted[m] = map[node.ID]bool{}
	}
	s.accepted[m][from] = true
	if own := s.Entry(m.Instance).Proposal; own.Ballot == m.Ballot && s.majority(len(s.accepted[m])) {
		s.learn(own)
	}
}

// quietPaxos is a correct solution that runs one instance at a time, and whose followers learn from
// heartbeats. Its acceptor follows §2.2 literally: accepting does not imply a promise, and it reports the
// highest-numbered proposal.
type quietPaxos struct {
	learner
	highest  uint64        // the highest ballot seen
	queue    []rsm.Request // the first request is proposed for the instance after Applied
	accepted map[node.ID]bool
}

func newQuietPaxos(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &quietPaxos{learner: learner{paper.New(env, servers, machine, snapshotEvery)}}
}

func (s *quietPaxos) Timeout(t node.Timer) {
	switch leads := s.Role == node.LeaderRole; {
	case t == paper.HeartbeatTimer && leads:
		s.heartbeat()
	case t == paper.AttemptTimer && !leads:
		n := uint64(len(s.Servers))
		s.Ballot = (max(s.highest, s.Promised)/n+1)*n + uint64(slices.Index(s.Servers, s.Env.ID()))
		s.Promised = s.Ballot
		s.Persist()
		s.stepDown()
		s.Role = node.CandidateRole
		s.Promises = map[node.ID]paper.Promise{}
		s.Broadcast(paper.Prepare{Ballot: s.Ballot, Instance: s.Applied + 1})
	}
}

func (s *quietPaxos) heartbeat() {
	s.Broadcast(paper.Heartbeat{Ballot: s.Ballot, Applied: s.Applied})
	s.proposeFirst()
	s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
}

func (s *quietPaxos) proposeFirst() {
	if len(s.queue) > 0 {
		s.Broadcast(paper.Accept{Proposal: s.first()})
	}
}

func (s *quietPaxos) first() paper.Proposal {
	return paper.Proposal{Instance: s.Applied + 1, Ballot: s.Ballot, Value: s.queue[0]}
}

// see records a ballot, and rejects it if the server has promised a higher ballot.
func (s *quietPaxos) see(from node.ID, ballot uint64) bool {
	s.highest = max(s.highest, ballot)
	if ballot > s.Ballot && s.Role != node.FollowerRole {
		s.stepDown()
	}
	if ballot < s.Promised {
		s.Env.Send(from, paper.Nack{Promised: s.Promised})
	}
	return ballot >= s.Promised
}

func (s *quietPaxos) Receive(from node.ID, m node.Message) {
	leads := s.Role == node.LeaderRole
	switch m := m.(type) {
	case rsm.Request:
		s.serve(from, m)
	case paper.Prepare:
		if m.Instance <= s.Log[0].Instance {
			s.Receive(from, paper.CatchUp{Instance: m.Instance})
		} else if s.see(from, m.Ballot) {
			s.Promised = m.Ballot
			s.Persist()
			s.wait()
			s.Env.Send(from, s.report(m))
		}
	case paper.Promise:
		if s.Role == node.CandidateRole && m.Ballot == s.Ballot {
			s.countPromise(from, m)
		}
	case paper.Accept:
		if s.see(from, m.Ballot) {
			s.accept(from, m.Proposal)
		}
	case paper.Accepted:
		if leads && len(s.queue) > 0 && m == (paper.Accepted{Ballot: s.Ballot, Instance: s.Applied + 1}) {
			s.countAccepted(from)
		}
	case paper.Nack:
		s.see(from, max(m.Promised, s.Promised))
	case paper.Heartbeat:
		if s.see(from, m.Ballot) {
			s.hear(from, m)
		}
	case paper.CatchUp:
		for _, lacking := range s.teach(m.Instance) {
			s.Env.Send(from, lacking)
		}
	case paper.Chosen:
		if !leads && m.Instance == s.Applied+1 { // a leader ignores Chosen, because followers infer from its heartbeats that its own proposals were chosen
			s.learn(m.Proposal)
		}
	case paper.Snapshot:
		if !leads {
			s.install(m)
		}
	}
}

func (s *quietPaxos) serve(from node.ID, r rsm.Request) {
	if s.Role != node.LeaderRole {
		s.Machine.Redirect(from, r, s.Leader)
		return
	}
	if s.Machine.Admit(from, r) {
		s.queue = append(s.queue, r)
		if len(s.queue) == 1 {
			s.proposeFirst()
		}
	}
}

func (s *quietPaxos) countPromise(from node.ID, m paper.Promise) {
	s.Promises[from] = m
	if s.majority(len(s.Promises)) {
		s.Role = node.LeaderRole
		s.queue = s.reported()
		s.accepted = map[node.ID]bool{}
		s.heartbeat()
	}
}

func (s *quietPaxos) accept(from node.ID, p paper.Proposal) {
	if !s.knows(p.Instance) && p.Ballot > s.Entry(p.Instance).Ballot {
		s.Entry(p.Instance).Proposal = p
	}
	s.Persist()
	s.Env.Send(from, paper.Accepted{Ballot: p.Ballot, Instance: p.Instance})
}

func (s *quietPaxos) countAccepted(from node.ID) {
	s.accepted[from] = true
	if s.majority(len(s.accepted)) {
		s.learn(s.first())
		s.queue = s.queue[1:]
		clear(s.accepted)
		s.proposeFirst()
	}
}

func (s *quietPaxos) hear(from node.ID, m paper.Heartbeat) {
	s.Leader = from
	s.wait()
	for s.Role != node.LeaderRole && s.Applied < m.Applied {
		e := s.Entry(s.Applied + 1)
		if e.Ballot != m.Ballot {
			s.Env.Send(from, paper.CatchUp{Instance: e.Instance})
			return
		}
		s.learn(e.Proposal)
	}
}
