// Package paxos is a reference solution for the exercise in docs/exercises/paxos.
package paxos

import (
	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Server is a Paxos server.
type Server struct {
	paper.State
	proposed []*proposal // the leader's pending proposals, in instance order
	next     uint64      // next instance in which the leader will propose a value
}

// proposal tracks one of this server's proposals and the acceptors that have accepted it.
type proposal struct {
	paper.Proposal
	accepted map[node.ID]bool
}

// New returns a new server for the cluster that consists of the given servers.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &Server{State: paper.New(env, servers, machine, snapshotEvery)}
}

// Start implements node.Handler.
func (s *Server) Start() {
	s.Load()
	if len(s.Snapshot) > 0 {
		s.restore()
	}
	s.apply()
	s.pause()
}

// Receive implements node.Handler.
func (s *Server) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case paper.Prepare:
		s.receivePrepare(from, m)
	case paper.Promise:
		s.receivePromise(from, m)
	case paper.Accept:
		s.receiveAccept(from, m)
	case paper.Accepted:
		s.receiveAccepted(from, m)
	case paper.Nack:
		s.promise(m.Promised)
	case paper.Chosen:
		s.receiveChosen(m)
	case paper.Heartbeat:
		s.receiveHeartbeat(from, m)
	case paper.CatchUp:
		s.receiveCatchUp(from, m)
	case paper.Snapshot:
		s.receiveSnapshot(m)
	case rsm.Request:
		s.receiveRequest(from, m)
	}
}

// Timeout implements node.Handler.
func (s *Server) Timeout(t node.Timer) {
	switch t {
	case paper.AttemptTimer:
		s.prepare()
	case paper.HeartbeatTimer:
		s.heartbeat()
	}
}

// ---- Phase 1 ----

// pause restarts the attempt timer with a random timeout.
func (s *Server) pause() {
	spread := s.Env.Rand().N(paper.MaxPause - paper.MinPause)
	s.Env.SetTimer(paper.AttemptTimer, paper.MinPause+spread)
}

// ballotsPerRound is greater than the highest server ID, which ensures that servers use disjoint
// sets of ballots.
const ballotsPerRound = 10

func (s *Server) prepare() {
	s.promise((s.Promised/ballotsPerRound+1)*ballotsPerRound + uint64(s.Env.ID())) // persisted, so the ballot is never reused after a crash
	s.Ballot, s.Role = s.Promised, node.CandidateRole
	s.Promises = make(map[node.ID]paper.Promise)
	s.Broadcast(paper.Prepare{Ballot: s.Ballot, Instance: s.Applied + 1})
}

// promise records a promise not to accept any proposal below ballot. If this raises the promised
// ballot, the server also abandons its own attempt or leadership.
func (s *Server) promise(ballot uint64) {
	if ballot <= s.Promised {
		return
	}
	s.Promised = ballot
	s.Persist()
	if s.Role == node.LeaderRole {
		s.Env.StopTimer(paper.HeartbeatTimer)
		s.Machine.Abandon(0)
	}
	s.Role, s.Leader = node.FollowerRole, 0
	s.pause()
}

func (s *Server) receivePrepare(from node.ID, m paper.Prepare) {
	switch {
	case m.Ballot < s.Promised:
		s.Env.Send(from, paper.Nack{Promised: s.Promised})
		return
	case m.Instance <= s.Log[0].Instance: // the requested instance has been compacted
		s.sendSnapshot(from)
		return
	}
	s.promise(m.Ballot)
	var accepted []paper.Proposal
	for _, e := range s.Log[1:] {
		if e.Instance >= m.Instance && e.Ballot > 0 {
			accepted = append(accepted, e.Proposal)
		}
	}
	s.Env.Send(from, paper.Promise{Ballot: m.Ballot, Accepted: accepted})
}

func (s *Server) receivePromise(from node.ID, m paper.Promise) {
	if s.Role != node.CandidateRole || m.Ballot != s.Ballot {
		return
	}
	s.Promises[from] = m
	if len(s.Promises) > len(s.Servers)/2 {
		s.lead()
	}
}

// lead makes this server the leader and re-proposes any values that may already have been chosen,
// using "the value of the highest-numbered proposal among the responses" (§2.2). It fills the
// remaining instances with no-op commands (§3).
func (s *Server) lead() {
	newest, last := make(map[uint64]paper.Proposal), s.Applied
	for _, id := range s.Servers {
		for _, p := range s.Promises[id].Accepted {
			if p.Ballot > newest[p.Instance].Ballot {
				newest[p.Instance] = p
			}
			last = max(last, p.Instance)
		}
	}
	s.Role, s.Leader, s.proposed, s.next = node.LeaderRole, s.Env.ID(), nil, s.Applied+1
	s.Env.StopTimer(paper.AttemptTimer)
	for s.next <= last {
		s.propose(newest[s.next].Value)
	}
	s.heartbeat()
}

// ---- Phase 2 ----

// propose proposes a value for the next instance.
func (s *Server) propose(value rsm.Request) {
	p := &proposal{paper.Proposal{Instance: s.next, Ballot: s.Ballot, Value: value}, make(map[node.ID]bool)}
	s.proposed = append(s.proposed, p)
	s.next++
	s.Broadcast(paper.Accept{Proposal: p.Proposal})
}

func (s *Server) receiveAccept(from node.ID, m paper.Accept) {
	if m.Ballot < s.Promised {
		s.Env.Send(from, paper.Nack{Promised: s.Promised})
		return
	}
	s.promise(m.Ballot)
	if m.Instance > s.Log[0].Instance && !s.Entry(m.Instance).Chosen {
		s.Entry(m.Instance).Proposal = m.Proposal
	}
	s.Persist() // if we kept a chosen value, later promises must report it in place of this proposal
	s.Env.Send(from, paper.Accepted{Ballot: m.Ballot, Instance: m.Instance})
}

func (s *Server) receiveAccepted(from node.ID, m paper.Accepted) {
	if s.Role != node.LeaderRole || m.Ballot != s.Ballot {
		return
	}
	for i, p := range s.proposed {
		if p.Instance != m.Instance {
			continue
		}
		p.accepted[from] = true
		if len(p.accepted) > len(s.Servers)/2 {
			s.proposed = append(s.proposed[:i], s.proposed[i+1:]...)
			s.Broadcast(paper.Chosen{Proposal: p.Proposal})
		}
		return
	}
}

// ---- The log ----

func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	switch {
	case s.Role != node.LeaderRole:
		s.Machine.Redirect(from, r, s.Leader)
	case s.Machine.Admit(from, r):
		s.propose(r)
	}
}

func (s *Server) receiveChosen(m paper.Chosen) {
	if m.Instance > s.Log[0].Instance {
		*s.Entry(m.Instance) = paper.Entry{Proposal: m.Proposal, Chosen: true}
		s.apply()
	}
}

// apply applies chosen values to the state machine in instance order, and takes a snapshot when one
// is due.
func (s *Server) apply() {
	for s.Applied < s.Last() && s.Entry(s.Applied+1).Chosen {
		s.Applied++
		s.Machine.Apply(s.Entry(s.Applied).Value)
	}
	if s.SnapshotEvery > 0 && s.Applied >= s.Log[0].Instance+s.SnapshotEvery {
		s.takeSnapshot()
	}
}

// ---- Leadership and catching up ----

// heartbeat sends a heartbeat to each follower. It also retransmits pending proposals, because
// messages can be lost.
func (s *Server) heartbeat() {
	for _, id := range s.Servers {
		if id != s.Env.ID() {
			s.Env.Send(id, paper.Heartbeat{Ballot: s.Ballot, Applied: s.Applied})
		}
	}
	for _, p := range s.proposed {
		s.Broadcast(paper.Accept{Proposal: p.Proposal})
	}
	s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
}

func (s *Server) receiveHeartbeat(from node.ID, m paper.Heartbeat) {
	if m.Ballot < s.Promised {
		s.Env.Send(from, paper.Nack{Promised: s.Promised})
		return
	}
	s.promise(m.Ballot)
	s.Leader = from
	s.pause()
	if s.Applied < m.Applied {
		s.Env.Send(from, paper.CatchUp{Instance: s.Applied + 1})
	}
}

func (s *Server) receiveCatchUp(from node.ID, m paper.CatchUp) {
	if m.Instance <= s.Log[0].Instance {
		s.sendSnapshot(from)
		return
	}
	for i := m.Instance; i <= s.Applied; i++ {
		s.Env.Send(from, paper.Chosen{Proposal: s.Entry(i).Proposal})
	}
}

// ---- Snapshots ----

func (s *Server) takeSnapshot() {
	s.Snapshot = s.Machine.Snapshot()
	s.discard(s.Applied)
}

// discard removes the log entries up to and including instance, which the snapshot covers.
func (s *Server) discard(instance uint64) {
	s.Entry(instance) // extend the log to this instance if necessary
	s.Log = append([]paper.Entry{{Proposal: paper.Proposal{Instance: instance}}}, s.Log[instance-s.Log[0].Instance+1:]...)
	s.Persist()
}

func (s *Server) sendSnapshot(to node.ID) {
	s.Env.Send(to, paper.Snapshot{Instance: s.Log[0].Instance, Data: s.Snapshot})
}

func (s *Server) receiveSnapshot(m paper.Snapshot) {
	if m.Instance <= s.Applied {
		return
	}
	s.Snapshot = m.Data
	s.discard(m.Instance)
	s.restore()
	s.apply()
}

// restore resets the state machine to the contents of the snapshot.
func (s *Server) restore() {
	if err := s.Machine.Restore(s.Snapshot); err != nil {
		s.Env.Exit(err)
	}
	s.Applied = s.Log[0].Instance
}
