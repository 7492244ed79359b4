package broker

import (
	"slices"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
	"quorumlab/node"
)

// Status is what a server knows about its cluster: its ID, the Leader, the Protocol, the Members, those
// that are Running, and the index of the last log entry that it has Applied.
type Status = local.Status

// peerTimeout is the time without a message after which a member doesn't count as running.
const peerTimeout = 6 * alarmInterval

// Inspect calls read with this server's replica, which may be behind the leader's. The server waits
// meanwhile. read must not change or keep the machine. Inspect returns ErrStopped after a stop. It returns
// another error while the servers have different histories, unless a majority has answered a command of this one.
func (s *Server) Inspect(read func(*mq.Machine, Status)) error {
	err := ErrStopped
	s.read(func() {
		if s.member.isDisputed() {
			err = errDisputed
			return
		}
		read(s.member.machine.Machine, s.member.status())
		err = nil
	})
	return err
}

func (m *member) status() Status {
	s := Status{ID: m.env.ID(), Leader: m.leader, Protocol: m.config.Protocol}
	s.Members = slices.Compact(slices.Sorted(slices.Values(append(m.members(), s.ID))))
	for _, id := range s.Members {
		if id == s.ID || m.isRunning(id) {
			s.Running = append(s.Running, id)
		}
	}
	if p, ok := m.protocol.(node.StatusReporter); ok {
		s.Applied = p.Status().Applied
	}
	return s
}

// isRunning reports whether another server was heard lately.
func (m *member) isRunning(id node.ID) bool {
	at := m.knownServers[id].at
	return at > 0 && m.env.Now()-at < peerTimeout
}
