package broker

import (
	"quorumlab/internal/wal"
	"quorumlab/mq"
	"quorumlab/node"
)

// ReadAtLeader executes a read-only command against this server's local state, bypassing consensus.
// It returns nil unless this server is the leader and has caught up. The result always reflects
// committed state, but may be stale if the leader is partitioned from the majority and has not yet
// stepped down.
func (s *Server) ReadAtLeader(c mq.Command) (response []byte) {
	if !s.Leads() {
		return nil
	}
	command := mq.Encode(c)
	s.read(func() {
		if s.member.caughtUp {
			response = s.member.machine.Read(command)
		}
	})
	return response
}

// read runs f on the member's event loop, unless the server has stopped. Readers are serialised, so
// a heartbeat or keep-alive never waits behind more than one read.
func (s *Server) read(f func()) {
	s.reading <- struct{}{}
	defer func() { <-s.reading }()
	s.host.Do(func(node.Handler) {
		defer wal.ExitIfUnreadable(s.member.env)
		f()
	})
}

// Leader returns this server's ID and the current leader's ID. The leader's ID is zero if no leader
// is known.
func (s *Server) Leader() (self, leader node.ID) {
	return s.member.env.ID(), node.ID(s.member.known.Load())
}
