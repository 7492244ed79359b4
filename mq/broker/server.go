package broker

import (
	"cmp"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"

	"quorumlab/host"
	"quorumlab/internal/server/local"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Config describes one server of a replicated queue.
type Config struct {
	ID       node.ID
	Dir      string             // the folder of its disk
	Listener net.Listener       // for the other servers; see host.Listen
	Peers    map[node.ID]string // the addresses of all servers, by ID
	// Members are the first servers of the cluster; the default is all Peers. They never change,
	// see Join.
	Members  []node.ID
	Protocol string // one of Protocols
	// Cluster is the name of the cluster. Its servers also draw a random ID, and ignore servers
	// with another one.
	Cluster string
	TLS     *tls.Config // between the servers; see host.Config
	// Neighbours are the servers in this process; see host.Config.
	Neighbours *host.Neighbours
	Log        *slog.Logger // the default is slog.Default()
	// Memory is how many bytes the server may use; the default is 1 GiB. It limits the log. The
	// server doesn't measure its memory: see SetPressure.
	Memory int64
	// Heartbeat is the longest time that a leader stays silent, at most 500 ms. The default is 50 ms. With a
	// longer time, an idle cluster does less work, and needs longer to replace a leader or a lost message.
	Heartbeat time.Duration
	// Folder is the folder around Dir. Only quorumlab serve has one.
	Folder upgrade.Folder
}

// Server is one server of a replicated queue. Commands of this process go to the leader,
// which may be another server. So all servers offer the same queue.
type Server struct {
	host      *host.Server
	member    *member
	outbox    outbox
	callbacks local.Callbacks
	watches   local.Watches
	reading   chan struct{} // has an element during a call of read
}

// messages are those that only this package uses. Their numbers on the wire never change.
var messages = []node.Message{watching{}, gained{}, identify{}, identity{}}

func (watching) MessageNumber() uint32 { return 0x7f0832bd }
func (gained) MessageNumber() uint32   { return 0xe59a8a27 }
func (identify) MessageNumber() uint32 { return 0x5c0274c0 }
func (identity) MessageNumber() uint32 { return 0xdd806645 }

// ErrStopped means that the server has stopped. The command may have been applied.
var ErrStopped = errors.New("the server has stopped")

// Start starts a server. It then owns the listener, also if there is an error.
func Start(c Config) (*Server, error) {
	s := &Server{reading: make(chan struct{}, 1)}
	s.outbox.init()
	s.outbox.maxCommands = c.shareCopies() / 2
	protocol, err := newProtocol(c)
	if err != nil {
		return nil, errors.Join(err, c.Listener.Close())
	}
	s.host, err = host.Start(host.Config{
		ID: c.ID, Dir: c.Dir, Listener: c.Listener, Peers: c.Peers, TLS: c.TLS, Neighbours: c.Neighbours, Log: c.Log,
		Messages: messages,
		Handler: func(env node.Env) node.Handler {
			s.member = s.newMember(c, env, protocol)
			return s.member
		},
	})
	if err != nil {
		return nil, err
	}
	go func() {
		<-s.host.Done()
		if b := s.member.batch; b != nil {
			s.callbacks.Add(func() { b.fail(ErrStopped) })
		}
		s.outbox.close(&s.callbacks)
	}()
	return s, nil
}

func (s *Server) newMember(c Config, env node.Env, newProtocol func(node.Env, rsm.StateMachine) protocol) *member {
	m := &member{
		protocol:    suspended{},
		newProtocol: newProtocol,
		config:      c,
		env:         env,
		outbox:      &s.outbox,
		callbacks:   &s.callbacks,
		watches:     &s.watches,
		log:         cmp.Or(c.Log, slog.Default()).With("machine", c.ID),
	}
	m.machine = &timedMachine{Machine: mq.New(), env: env, log: m.log, members: m.members, peers: make(map[node.ID]*peerClock)}
	m.disk = &labelledDisk{hostDisk: env.Disk().(hostDisk), protocol: c.Protocol}
	m.reached = make(chan struct{})
	m.responses = make(map[node.ID]identity)
	m.peers = make(map[node.ID]*peer)
	m.incompatible = make(map[node.ID]*peer)
	m.damagedPeers = make(map[node.ID]bool)
	m.knownServers = map[node.ID]receivedAlarm{c.ID: {}}
	for id := range c.Peers {
		m.knownServers[id] = receivedAlarm{}
	}
	return m
}

// Do proposes a command. It calls done once: with the answer, or with an error if the
// outcome is unknown. The commands of one caller are applied in the order of its calls. Do
// never waits for consensus, but it waits while too many commands have no answer yet.
func (s *Server) Do(c mq.Command, done func(response []byte, err error)) {
	if !s.outbox.add(c, done, &s.callbacks) {
		return
	}
	next := func(node.Handler) { s.member.next() }
	if _, ok := c.(mq.Acknowledge); ok {
		go s.host.Post(next) // a consumer is about to ask for more, which can then share the batch
	} else {
		s.host.Post(next)
	}
}

// Watch calls ready whenever the queue may have gained messages for a consumer, until stop
// is called.
func (s *Server) Watch(queue string, ready func()) (stop func()) {
	remove := s.watches.Add(queue, ready)
	subscribe := func(node.Handler) { s.member.subscribe(queue) }
	s.host.Post(subscribe)
	return func() {
		remove()
		s.host.Post(subscribe)
	}
}

// Leads reports whether this server leads. Commands then take one step less.
func (s *Server) Leads() bool { return s.member.leads.Load() }

// ExitedWithin reports whether the process of a server may have ended within this time: a connection
// from another server has closed, or this one has started again. A slow server causes neither.
func (s *Server) ExitedWithin(d time.Duration) bool {
	last := s.member.lastExit.Load()
	return last != nil && time.Since(*last) < d
}

// Stop stops the server. Commands without an answer get ErrStopped.
func (s *Server) Stop() error {
	s.host.Do(func(node.Handler) { s.member.saveHistory() }) // a backup may follow
	return s.host.Stop()
}

// Done is closed when the server has stopped, because of Stop or an error.
func (s *Server) Done() <-chan struct{} { return s.host.Done() }

// Err returns the reason why the server has stopped by itself. Call it after Done.
func (s *Server) Err() error { return s.host.Err() }
