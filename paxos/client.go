package paxos

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// receiveRequest handles a client's request: "Clients send commands to the leader, who decides
// where in the sequence each command should appear" (Paxos Made Simple §3). Other servers redirect
// the client to the leader, if they know it.
func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	early := s.admitEarly() // waiting.go
	switch {
	case s.role != leading && !early:
		s.executor.Redirect(from, r, s.hint())
	case s.executor.TooLong(from, r, s.config.MaxCommandBytes):
	case s.bypassesLog(r):
		s.receiveRead(from, r) // reads.go
	case s.executor.Admit(from, r): // false for a duplicate request
		s.enqueue(r) // the next flush calls propose
	}
}
