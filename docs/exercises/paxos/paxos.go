// Package paxos is an exercise in which you implement Paxos in five stages. See README.md for
// instructions.
package paxos

import (
	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Server is a Paxos server that acts as proposer, acceptor and learner. You may add fields.
type Server struct {
	paper.State // provides s.Promised, s.Log, s.Broadcast and so on
}

// New returns a new server for the cluster that consists of the given servers.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &Server{State: paper.New(env, servers, machine, snapshotEvery)}
}

// Start is called when the server first boots, and again after every crash. Only the contents of
// the disk survive a crash.
func (s *Server) Start() {
	// GAP: stage 3 (set the attempt timer), 4 (s.Load) and 5 (s.Machine.Restore)
}

// Receive is called when a message arrives.
func (s *Server) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		s.receiveRequest(from, m)
	case paper.Prepare:
		s.receivePrepare(from, m)
	case paper.Promise:
		s.receivePromise(from, m)
	case paper.Accept:
		s.receiveAccept(from, m)
	case paper.Accepted:
		s.receiveAccepted(from, m)
	case paper.Nack:
		s.receiveNack(m)
	case paper.Chosen:
		s.receiveChosen(m)
	case paper.Heartbeat:
		s.receiveHeartbeat(from, m)
	case paper.CatchUp:
		s.receiveCatchUp(from, m)
	case paper.Snapshot:
		s.receiveSnapshot(m)
	}
}

// Timeout is called when a timer expires. Timers do not repeat, so set the timer again if needed.
func (s *Server) Timeout(t node.Timer) {
	switch t {
	case paper.AttemptTimer:
		// GAP: stage 1 (retry phase 1 with a higher ballot)
	case paper.HeartbeatTimer:
		// GAP: stage 3
	}
}

// ---- Stage 1: one value (§2.2) ----

// receiveRequest handles a client request. In stage 1, propose the first request for instance 1,
// and do not respond to the client. From stage 2 onwards, use these methods:
//
//	s.Machine.Admit(from, r) reports whether the request is new and must be proposed.
//	s.Machine.Apply(r) applies a chosen request, and responds if its client is waiting.
//
// From stage 3 onwards, only the leader proposes values, so you also need these methods:
//
//	s.Machine.Redirect(from, r, s.Leader) redirects the client to the leader.
//	s.Machine.Abandon(s.Leader) redirects all waiting clients when this server steps down.
func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	// GAP: stage 1 (begin phase 1), 2 and 3
}

func (s *Server) receivePrepare(from node.ID, m paper.Prepare) {
	// GAP: stage 1 (phase 1b)
}

func (s *Server) receivePromise(from node.ID, m paper.Promise) {
	// GAP: stage 1 (phase 2a), and 3 (for all instances)
}

func (s *Server) receiveAccept(from node.ID, m paper.Accept) {
	// GAP: stage 1 (phase 2b)
}

func (s *Server) receiveAccepted(from node.ID, m paper.Accepted) {
	// GAP: stage 1 (notify all servers when the value is chosen)
}

func (s *Server) receiveNack(m paper.Nack) {
	// GAP: stage 1 (use a higher ballot for the next attempt)
}

// ---- Stage 2: a log (§3) ----

func (s *Server) receiveChosen(m paper.Chosen) {
	// GAP: stage 1 (record the value in the log), and 2 (apply values in order)
}

// ---- Stage 3: a leader (§3) ----

func (s *Server) receiveHeartbeat(from node.ID, m paper.Heartbeat) {
	// GAP: stage 3
}

func (s *Server) receiveCatchUp(from node.ID, m paper.CatchUp) {
	// GAP: stage 3
}

// ---- Stage 4: persistence (§2.5) ----

// GAP: call s.Persist after every change to the persistent state, before you send any messages.

// ---- Stage 5: snapshots ----

// receiveSnapshot handles a snapshot from another server. Use these methods:
//
//	s.Machine.Snapshot() returns the state machine's state, including client sessions.
//	s.Machine.Restore(data) replaces that state with a snapshot.
func (s *Server) receiveSnapshot(m paper.Snapshot) {
	// GAP: stage 5
}
