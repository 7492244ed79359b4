// Package tickets shows how to plug custom clients and a custom checker into Quorumlab. Its servers
// issue tickets, and no ticket may be issued twice.
//
// The clients and the checker are in the test file. To see the test catch a bug in the server, run:
//
//	go test -flawed
package tickets

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/node"
)

// Take is a request for a ticket.
type Take struct{ Request int }

// Taken is the response to a [Take] request.
type Taken struct {
	Request int
	Ticket  string
}

// Server issues tickets that consist of its name, its boot number and a counter.
type Server struct {
	// Flawed introduces a bug: the server does not sync its boot number to disk.
	Flawed bool

	env     node.Env
	boot    int
	durable bool
	count   int
}

// NewServer returns a server for a machine that is booting.
func NewServer(env node.Env) *Server { return &Server{env: env} }

// Start increments the boot number, which is stored as the length of a file.
func (s *Server) Start() {
	boots, err := s.env.Disk().Read("boots")
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = s.env.Disk().Replace("boots", make([]byte, len(boots)+1))
	}
	if err != nil {
		s.env.Exit(err)
	}
	s.boot = len(boots) + 1
	if s.Flawed {
		s.durable = true
		return
	}
	s.env.Disk().Sync()
}

// Synced allows the server to issue tickets. The boot number is now durable, so it cannot be reused
// after a crash.
func (s *Server) Synced(_ node.Sync, err error) {
	if err != nil {
		s.env.Exit(err)
	}
	s.durable = true
}

// Receive responds to a [Take] request with a new ticket.
func (s *Server) Receive(from node.ID, m node.Message) {
	if take, ok := m.(Take); ok && s.durable {
		s.count++
		s.env.Send(from, Taken{take.Request, fmt.Sprintf("S%d-%d-%d", s.env.ID(), s.boot, s.count)})
	}
}

// Timeout does nothing, because the server sets no timers.
func (s *Server) Timeout(node.Timer) {}

// String describes the server in reports and in the player.
func (s *Server) String() string {
	return fmt.Sprintf("boot=%d durable=%t count=%d", s.boot, s.durable, s.count)
}
