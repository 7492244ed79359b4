// Package tickets shows a service that plugs its own clients and checker into Quorumlab. Its
// servers hand out tickets, and no two clients may get the same one.
//
// The test has the clients and the checker. With a flaw in the server, it fails:
//
//	go test -flawed
package tickets

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/node"
)

// Take asks for a ticket.
type Take struct{ Request int }

// Taken answers a Take.
type Taken struct {
	Request int
	Ticket  string
}

// Server hands out tickets with its own name, the number of its boot, and a counter.
type Server struct {
	// Flawed makes the server forget to sync its disk.
	Flawed bool

	env     node.Env
	boot    int
	durable bool
	count   int
}

// NewServer returns a server that boots.
func NewServer(env node.Env) *Server { return &Server{env: env} }

// Start adds a byte to a file, whose length is the number of the boot.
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

// Synced lets the server answer: no later boot gets the same number now.
func (s *Server) Synced(_ node.Sync, err error) {
	if err != nil {
		s.env.Exit(err)
	}
	s.durable = true
}

// Receive hands out a ticket.
func (s *Server) Receive(from node.ID, m node.Message) {
	if take, ok := m.(Take); ok && s.durable {
		s.count++
		s.env.Send(from, Taken{take.Request, fmt.Sprintf("S%d-%d-%d", s.env.ID(), s.boot, s.count)})
	}
}

// Timeout does nothing: the server has no timers.
func (s *Server) Timeout(node.Timer) {}

// String describes the server in reports and in the player.
func (s *Server) String() string {
	return fmt.Sprintf("boot=%d durable=%t count=%d", s.boot, s.durable, s.count)
}
