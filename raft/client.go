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
	case s.executor.Admit(from, r): // unless the client has sent it before
		s.enqueue(r) // appendCommands follows, with the next batch
	}
}

// appendCommands is the rule: if a command is received from a client, append an entry to the local
// log (Figure 2, Leaders). The executor responds after the entry is applied: see commit.
func (s *Server) appendCommands(entries []Entry) {
	s.appendToLog(s.log.lastIndex()+1, entries)
	s.replicateAll()
}
