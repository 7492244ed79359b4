package host

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"quorumlab/node"
)

// Config configures a server or client.
type Config struct {
	ID node.ID
	// Dir is the data directory, which is created if necessary. It may be empty for a client that
	// stores nothing.
	Dir string
	// Handler is the factory that creates the machine's handler.
	Handler node.Factory
	// Listener accepts connections from other machines; see [Listen]. It may be nil for a client.
	Listener net.Listener
	// Peers maps server IDs to addresses. The entry for this machine's own ID is ignored.
	Peers map[node.ID]string
	// Neighbours connects multiple servers that run in the same process. Pass the same value to all
	// of them. If nil, all messages use the network.
	Neighbours *Neighbours
	// TLS encrypts and authenticates all connections. A server uses this configuration for both
	// incoming and outgoing connections, so it must include a certificate, RootCAs and ClientCAs;
	// see [MutualTLS]. If nil, plain TCP is used.
	TLS *tls.Config
	// Messages contains one value of each message type that the handler uses, other than those of
	// packages rsm, raft and paxos. All of their fields must be exported. On the wire, a type is
	// identified by a hash of its package path and name.
	Messages []node.Message
	// Log receives errors and, at debug level, the handler's notes. If nil, it defaults to
	// slog.Default().
	Log *slog.Logger
}

// Listen returns a TCP listener for Config.Listener. If the address has no host, it binds to the
// loopback interface, so ":7001" means 127.0.0.1:7001. If the port is empty or 0, the system
// chooses one.
func Listen(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(cmp.Or(address, ":0"))
	if err != nil {
		return nil, fmt.Errorf("invalid address %q; want HOST:PORT, such as 127.0.0.1:7001", address)
	}
	return net.Listen("tcp", net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port))
}

// Server is a handler that has been started by [Start].
type Server struct {
	machine *machine
	stop    chan struct{}
	once    sync.Once
	done    chan struct{}
	err     error // valid once done is closed
}

// Start starts a server or client. It takes ownership of c.Listener, and closes the listener if it
// returns an error.
func Start(c Config) (*Server, error) {
	s, err := start(c)
	if err != nil {
		if c.Listener != nil {
			_ = c.Listener.Close()
		}
		return nil, fmt.Errorf("machine %d: %w", c.ID, err)
	}
	go s.run(c)
	return s, nil
}

func start(c Config) (*Server, error) {
	if c.ID <= 0 {
		return nil, errors.New("Config.ID must be at least 1")
	}
	types, err := newMessageTypes(c)
	if err != nil {
		return nil, err
	}
	log := cmp.Or(c.Log, slog.Default()).With("machine", c.ID)
	m := &machine{
		id: c.ID, inbox: newInbox(), log: log, booted: time.Now(), wake: make(chan struct{}, 1),
		random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	}
	m.network = &network{id: c.ID, types: types, inbox: m.inbox, work: m.work, log: log, listener: c.Listener, tls: c.TLS, neighbours: c.Neighbours}
	m.network.greeted = make(chan struct{})
	if c.Dir != "" {
		m.disk, err = openDisk(c.Dir, c.ID, func(number node.Sync, more bool, err error) {
			m.inbox.put(event{kind: synced, sync: number, err: err})
			if more {
				m.wakeRun()
			} else {
				m.work()
			}
		})
		if err != nil {
			return nil, err
		}
	}
	m.handler = c.Handler(m)
	m.gatekeeper, _ = m.handler.(gatekeeper)
	if m.gatekeeper == nil {
		m.Greet(m.network.currentGreeting())
	}
	m.calling.Lock() // released by run once the handler has started
	return &Server{machine: m, stop: make(chan struct{}), done: make(chan struct{})}, nil
}

// run runs the handler until it exits or is stopped, and then releases all resources.
func (s *Server) run(c Config) {
	m := s.machine
	m.network.start(c.Peers)
	if _, ok := m.handler.(follower); ok {
		m.network.running.Go(m.network.reportBusy)
	}
	c.Neighbours.join(m)
	m.run(s.stop)
	c.Neighbours.leave(m)
	m.inbox.close()
	m.network.shutdown()
	s.err = m.reason
	if m.disk != nil {
		s.err = errors.Join(m.reason, m.disk.shutdown())
	}
	close(s.done)
}

// Do calls f with the handler and waits for it to return. No handler method runs at the same time,
// so f may safely use the handler and its Env. Do reports whether f was called, which it is not if
// the server has stopped. Do must not be called from within a handler method.
func (s *Server) Do(f func(h node.Handler)) bool {
	called := make(chan struct{})
	s.Post(func(h node.Handler) { f(h); close(called) })
	select {
	case <-called:
		return true
	case <-s.done:
	}
	select { // f may have been called just before the server stopped
	case <-called:
		return true
	default:
		return false
	}
}

// Post is like Do, but doesn't wait for f to be called. If the server stops first, f may never be
// called.
func (s *Server) Post(f func(h node.Handler)) {
	s.machine.inbox.put(event{kind: invoked, do: f})
	s.machine.work()
}

// Stop stops the server once the current handler call returns, syncs its files and closes its
// connections. Messages that the handler has already sent are still transmitted. Stop returns the
// same error as Err.
func (s *Server) Stop() error {
	s.once.Do(func() { close(s.stop) })
	<-s.done
	return s.err
}

// Done returns a channel that is closed once the server has stopped, either because Stop was called
// or because the handler exited.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the reason for which the handler exited, joined with any disk error. It must be
// called only after the Done channel is closed.
func (s *Server) Err() error { return s.err }
