// Package raft is an exercise in which you implement Raft in five stages. See README.md for
// instructions.
package raft

import (
	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Server is a Raft server. You may add fields.
type Server struct {
	paper.State // Figure 2's state and helpers: s.CurrentTerm, s.Log, s.Broadcast, ...
}

// New returns a new server for the cluster that consists of the given servers.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &Server{State: paper.New(env, servers, machine, snapshotEvery)}
}

// Start is called when the server first boots, and again after every crash. Only the contents of
// the disk survive a crash.
func (s *Server) Start() {
	// GAP: stage 1 (set a timer), 3 (s.Load) and 4 (s.Machine.Restore)
}

// Receive is called when a message arrives.
func (s *Server) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case paper.RequestVote:
		s.receiveRequestVote(from, m)
	case paper.RequestVoteReply:
		s.receiveRequestVoteReply(from, m)
	case paper.AppendEntries:
		s.receiveAppendEntries(from, m)
	case paper.AppendEntriesReply:
		s.receiveAppendEntriesReply(from, m)
	case paper.InstallSnapshot:
		s.receiveInstallSnapshot(from, m)
	case rsm.Request:
		s.receiveRequest(from, m)
	}
}

// Timeout is called when a timer expires. Timers do not repeat, so set the timer again if needed.
func (s *Server) Timeout(t node.Timer) {
	switch t {
	case paper.ElectionTimer:
		// GAP: stage 1 (start an election)
	case paper.HeartbeatTimer:
		// GAP: stage 1 (send AppendEntries to all other servers)
	}
}

// ---- Stage 1: elections (§5.2) ----

func (s *Server) receiveRequestVote(from node.ID, m paper.RequestVote) {
	// GAP: stage 1, and 2 (the election restriction in §5.4.1)
}

func (s *Server) receiveRequestVoteReply(from node.ID, m paper.RequestVoteReply) {
	// GAP: stage 1
}

// ---- Stage 2: replication (§5.3, §5.4) ----

func (s *Server) receiveAppendEntries(from node.ID, m paper.AppendEntries) {
	// GAP: stage 1 (heartbeats only) and 2
}

func (s *Server) receiveAppendEntriesReply(from node.ID, m paper.AppendEntriesReply) {
	// GAP: stage 2
}

// receiveRequest handles a client request. Only the leader may serve requests. Use these methods:
//
//	s.Machine.Redirect(from, r, s.Leader) redirects the client to the leader.
//	s.Machine.Admit(from, r) reports whether the request is new and must be appended to the log.
//	s.Machine.Apply(r) applies a committed request, and responds if its client is waiting.
//	s.Machine.Abandon(s.Leader) redirects all waiting clients when this server steps down.
func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	// GAP: stage 2, and 5 for r.ReadOnly
}

// ---- Stage 3: persistence (Figure 2) ----

// GAP: call s.Persist after every change to the persistent state, before you send any messages.

// ---- Stage 4: snapshots (§7) ----

// receiveInstallSnapshot handles a snapshot from the leader. Use these methods:
//
//	s.Machine.Snapshot() returns the state machine's state, including client sessions.
//	s.Machine.Restore(data) replaces that state with a snapshot.
func (s *Server) receiveInstallSnapshot(from node.ID, m paper.InstallSnapshot) {
	// GAP: stage 4
}

// ---- Stage 5: reads (§8) ----

// Use s.Machine.Read(from, r) to serve a read-only request from the current state.
