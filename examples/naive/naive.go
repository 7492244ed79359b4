// Package naive is a replicated service as you might write it before learning about consensus. It
// works until something fails. Its test shows how to test your own implementation with Quorumlab.
//
// The primary is the first server in the list that appears to be alive. It executes client
// commands, responds, and then forwards each command to the other servers. Every server sends ten
// heartbeats per second. If a server is silent for half a second, the others consider it dead, and
// the next server in the list becomes the primary.
package naive

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	deadAfter         = 500 * time.Millisecond
)

const heartbeatTimer node.Timer = 0

// hello is a heartbeat.
type hello struct{}

// carriedOut replicates a command that the primary has already executed.
type carriedOut struct{ request rsm.Request }

// Server is a replica of the service.
type Server struct {
	env      node.Env
	servers  []node.ID // in order of priority for becoming primary
	heard    []time.Duration
	executor *rsm.Executor
}

// New returns a server that applies commands to machine.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine) *Server {
	return &Server{
		env: env, servers: servers, heard: make([]time.Duration, len(servers)),
		executor: rsm.NewExecutor(env, machine),
	}
}

// Start implements node.Handler. Initially, all servers are assumed to be alive.
func (s *Server) Start() {
	for i := range s.heard {
		s.heard[i] = s.env.Now()
	}
	s.Timeout(heartbeatTimer)
}

// Timeout implements node.Handler.
func (s *Server) Timeout(node.Timer) {
	s.broadcast(hello{})
	s.env.SetTimer(heartbeatTimer, heartbeatInterval)
}

// Receive implements node.Handler.
func (s *Server) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case hello:
		for i, id := range s.servers {
			if id == from {
				s.heard[i] = s.env.Now()
			}
		}
	case carriedOut:
		s.executor.Apply(m.request)
	case rsm.Request:
		s.serve(from, m)
	}
}

// serve handles a client's request.
func (s *Server) serve(from node.ID, r rsm.Request) {
	switch primary := s.primary(); {
	case primary != s.env.ID():
		s.executor.Redirect(from, r, primary)
	case r.ReadOnly:
		s.executor.Read(from, r)
	case s.executor.Admit(from, r):
		s.executor.Apply(r)
		s.broadcast(carriedOut{r})
	}
}

// primary returns the first server that is considered alive.
func (s *Server) primary() node.ID {
	for i, id := range s.servers {
		if id == s.env.ID() || s.env.Now()-s.heard[i] < deadAfter {
			return id
		}
	}
	return s.env.ID()
}

// broadcast sends a message to all other servers.
func (s *Server) broadcast(m node.Message) {
	for _, id := range s.servers {
		if id != s.env.ID() {
			s.env.Send(id, m)
		}
	}
}

// Synced implements node.Handler. The server never writes to its disk.
func (s *Server) Synced(node.Sync, error) {}
