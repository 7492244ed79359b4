package etcdraft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// receiveRequest handles a client request. Only the leader accepts requests; other servers redirect
// the client to the leader, if it is known.
func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	switch {
	case !s.leads:
		s.executor.Redirect(from, r, s.leader)
	case r.ReadOnly && s.config.ReadIndex:
		s.receiveRead(from, r)
	case s.executor.Admit(from, r):
		s.batch = append(s.batch, encodeRequest(s.executor.Stamp(r, s.term)))
	}
}

// propose submits the pending requests to the library. The library sends each follower one message
// per proposal, regardless of how many entries the proposal contains.
func (s *Server) propose() {
	together := 1
	if s.config.Batching {
		together = max(together, len(s.batch))
	}
	for some := range slices.Chunk(s.batch, together) {
		if err := step(s.raft, proposal(some)); err != nil {
			// The server has lost leadership or is transferring it, so the outcome of the pending
			// requests is unknown.
			s.executor.Abandon(0)
		}
	}
	clear(s.batch)
	s.batch = s.batch[:0]
}
