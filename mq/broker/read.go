package broker

import (
	"quorumlab/internal/wal"
	"quorumlab/mq"
	"quorumlab/node"
)

// ReadAtLeader answers a read-only command from this server's own state, without consensus. It
// returns nil unless this server leads. The state is always a committed one. But a leader that is
// cut off doesn't know of newer commands until it steps down.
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

// read calls f between two calls of the member, unless the server has stopped. Readers take turns, so
// heartbeats and keep-alives find at most one read before them in the event loop.
func (s *Server) read(f func()) {
	s.reading <- struct{}{}
	defer func() { <-s.reading }()
	s.host.Do(func(node.Handler) {
		defer wal.ExitIfUnreadable(s.member.env)
		f()
	})
}

// Leader returns the ID of this server, and that of the leader, or zero if it knows of none.
func (s *Server) Leader() (self, leader node.ID) {
	return s.member.env.ID(), node.ID(s.member.known.Load())
}
