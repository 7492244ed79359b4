package raft

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// receiveRequest handles a client's request. Only the leader adds requests to the log.
// Other servers redirect the client to the leader, if they know it (§8).
func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	switch {
	case s.executor.TooLong(from, r, s.config.MaxCommandBytes):
	case s.role != Leader:
		s.executor.Redirect(from, r, s.leader)
	case s.bypassesLog(r):
		s.receiveRead(from, r) // reads.go
	case s.executor.Admit(from, r): // false for a duplicate request
		s.enqueue(r) // the next flush calls appendCommands
	}
}

// appendCommands implements the leader rule "If command received from client: append entry to local
// log" (Figure 2). The executor responds to the client once the entry is applied; see commit.
func (s *Server) appendCommands(entries []Entry) {
	s.appendToLog(s.log.lastIndex()+1, entries)
	s.replicateAll()
}
