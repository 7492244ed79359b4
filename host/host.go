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

// Config describes one server or client.
type Config struct {
	ID node.ID
	// Dir is the folder of its disk, which is created if necessary. A client that stores
	// nothing needs none.
	Dir string
	// Handler makes the handler.
	Handler node.Factory
	// Listener accepts the connections of other machines. See Listen. Clients need none.
	Listener net.Listener
	// Peers are the addresses of the servers, by ID. Its own is ignored.
	Peers map[node.ID]string
	// Neighbours are the servers in this process, if there are several. All share one value.
	Neighbours *Neighbours
	// TLS encrypts and authenticates all connections. Servers use it in both directions, so
	// it needs a certificate, RootCAs and ClientCAs; see MutualTLS. Nil means plain TCP.
	TLS *tls.Config
	// Messages has a value of each message type, except for those of packages rsm, raft
	// and paxos. Their fields must be exported. On the wire, a type is identified by a hash
	// of its package path and name.
	Messages []node.Message
	// Log gets errors, and the notes of the handler at debug level. The default is
	// slog.Default().
	Log *slog.Logger
}

// Listen returns a listener for Config. Without a host, the address means the loopback
// interface: ":7001" is 127.0.0.1:7001. Without a port, or with port 0, the system
// chooses one.
func Listen(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(cmp.Or(address, ":0"))
	if err != nil {
		return nil, fmt.Errorf("address %q: write it as HOST:PORT, such as 127.0.0.1:7001", address)
	}
	return net.Listen("tcp", net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port))
}

// Server is a running handler.
type Server struct {
	machine *machine
	stop    chan struct{}
	once    sync.Once
	done    chan struct{}
	err     error // valid once done is closed
}

// Start starts a server or client. It then owns the listener, also if there is an error.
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
		return nil, errors.New("Config.ID has to be 1 or more")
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
	m.calling.Lock() // until run has started the handler
	return &Server{machine: m, stop: make(chan struct{}), done: make(chan struct{})}, nil
}

// run runs the handler to its end, and then closes everything.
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

// Do calls f with the handler, between two of the handler's calls, and waits for it. So f
// may use the handler and its Env. Do reports whether f was called: a server that has
// stopped calls nothing. Don't use Do within a call of the handler.
func (s *Server) Do(f func(h node.Handler)) bool {
	called := make(chan struct{})
	s.Post(func(h node.Handler) { f(h); close(called) })
	select {
	case <-called:
		return true
	case <-s.done:
	}
	select { // both may have happened
	case <-called:
		return true
	default:
		return false
	}
}

// Post is Do without waiting. If the server stops first, f may never be called.
func (s *Server) Post(f func(h node.Handler)) {
	s.machine.inbox.put(event{kind: invoked, do: f})
	s.machine.work()
}

// Stop ends the handler after its current call, makes its files durable and closes its
// connections. Messages that it has sent still leave. It returns what Err returns.
func (s *Server) Stop() error {
	s.once.Do(func() { close(s.stop) })
	<-s.done
	return s.err
}

// Done is closed when the server has stopped, because of Stop or because its handler has
// exited.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the reason why the handler has exited, and an error of the disk. Call it
// after Done.
func (s *Server) Err() error { return s.err }
