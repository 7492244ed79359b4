package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/system/resources"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// Config configures a server. Most fields correspond to flags of quorumlab serve.
type Config struct {
	Dir      string
	Protocol string // one of broker.Protocols
	// ID is the ID of the server that this process runs. If zero, the process runs a three-server
	// cluster.
	ID    int
	Peers []string // IDs and addresses of all servers, such as 1=127.0.0.1:7001
	Join  bool

	Users  string // path of the file with user names and passwords
	TLS    string // path of the directory with TLS certificates
	Memory int64  // memory limit of the process in bytes; if zero, a default is used
	// Insecure allows listening on addresses that other machines can reach, even if Users or TLS is
	// not set.
	Insecure bool

	Ports     []Port
	Advertise string // address that is advertised to Kafka clients

	Log *slog.Logger // if nil, slog.Default() is used
	// Prepare, if non-nil, is called once the queue has responded for the first time. The server
	// becomes ready after Prepare returns.
	Prepare func(context.Context, *broker.Server) error
	// Simulation is nil unless the server runs in the simulator.
	Simulation *Simulation
}

// Simulation configures a server that runs on a simulated machine from package programs. The
// simulated network is private, so neither passwords nor TLS are required.
type Simulation struct {
	// Watch, if non-nil, reports resource shortages. The server cannot measure its own usage,
	// because all simulated machines share one heap.
	Watch func(ctx context.Context, changed func(resources.Shortage))
	// LogMemory, if non-zero, overrides the memory limit that bounds the size of each replica's
	// log.
	LogMemory int64
	// Heartbeat is the leader's heartbeat interval; see broker.Config.
	Heartbeat time.Duration
	// Wrap, if non-nil, wraps each client listener.
	Wrap func(net.Listener) net.Listener
	// WrapPeers, if non-nil, wraps the listener that accepts connections from other servers.
	WrapPeers func(net.Listener) net.Listener
}

// Server is a running queue server process, which hosts one or more replicas.
type Server struct {
	config   Config
	security security
	members  *members
	data     *dataDir
	replicas replicas
	ports    []*openPort
	disabled []DisabledPort
	budget   *budget.Budget // shared by all clients

	ready    chan struct{}
	failed   chan error // holds the first fatal error
	cancel   context.CancelFunc
	starting sync.WaitGroup
}

// Start opens the listeners and the data directory, and starts the replicas. It does not wait for
// other servers, except that a joining server must first query them and claim its ID. The context
// limits only those requests.
func Start(ctx context.Context, c Config) (*Server, error) {
	s := newServer(c)
	for _, step := range s.startupSteps() {
		if err := step(ctx); err != nil {
			return nil, errors.Join(err, s.close())
		}
	}
	ctx, s.cancel = context.WithCancel(context.Background())
	go s.watchResources(ctx)
	for _, r := range s.replicas {
		go func() {
			<-r.Done()
			s.fail(r.Err())
			s.cancel()
		}()
	}
	s.starting.Go(func() {
		if err := s.becomeReady(ctx); ctx.Err() == nil {
			s.fail(err)
		}
	})
	return s, nil
}

func newServer(c Config) *Server {
	c.Log = cmp.Or(c.Log, slog.Default())
	return &Server{config: c, budget: c.newBudget(), ready: make(chan struct{}), failed: make(chan error, 1)}
}

// startupSteps returns the steps that start a server, in order. If the process stops after any of
// them, the same command can be repeated.
func (s *Server) startupSteps() []func(context.Context) error {
	return []func(context.Context) error{s.openListeners, s.openDataDir, s.claimID, s.startReplicas, s.recordStart}
}

// openListeners validates the flags and opens the listeners. It precedes openDataDir, so that an
// invalid configuration leaves no files behind.
func (s *Server) openListeners(context.Context) (err error) {
	c := &s.config
	if err := CheckProtocol(c.Protocol); err != nil {
		return err
	}
	if err := checkAdvertise(c.Advertise); err != nil {
		return err
	}
	s.security, err = c.readSecurity()
	if err != nil {
		return err
	}
	if err := s.openPorts(); err != nil {
		return err
	}
	s.members, err = c.members(s.security)
	return err
}

func (s *Server) openDataDir(ctx context.Context) error {
	found, err := s.config.claimDataDir(ctx, s.members, s.security)
	if err != nil {
		return err
	}
	s.data = &dataDir{dir: s.config.Dir, manifest: found}
	return nil
}

func (s *Server) recordStart(context.Context) error {
	return s.data.update(func(f *manifest) { f.Started = true })
}

// CheckProtocol returns an error unless name is a valid value for Config.Protocol.
func CheckProtocol(name string) error {
	if !slices.Contains(broker.Protocols(), name) {
		return fmt.Errorf("--protocol: unknown protocol %q; want raft or paxos", name)
	}
	return nil
}

// becomeReady joins the cluster if necessary, waits for the queue to respond, and starts serving
// clients.
func (s *Server) becomeReady(ctx context.Context) error {
	if s.IsJoining() {
		if err := s.changeMembership(ctx); err != nil {
			return err
		}
		if err := s.recordJoin(); err != nil {
			return err
		}
	}
	alone := len(s.replicas) == 1
	if alone { // serve early, so that clients can be redirected while this server has no majority
		s.serve(s.replicas[0])
	}
	if err := s.replicas.await(ctx); err != nil {
		return err
	}
	if s.config.Prepare != nil {
		if err := s.config.Prepare(ctx, s.Queue()); err != nil {
			return err
		}
	}
	if !alone {
		s.serve(s.Queue())
	}
	close(s.ready)
	return nil
}

// fail reports err on the Failed channel, unless err is nil or the channel already holds an error.
func (s *Server) fail(err error) {
	if err == nil {
		return
	}
	select {
	case s.failed <- err:
	default:
	}
}

// Ready returns a channel that is closed once the queue has responded and the server is serving
// clients.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Failed returns a channel that receives an error if the server cannot continue. The caller must
// still call Stop.
func (s *Server) Failed() <-chan error { return s.failed }

// Queue returns the local replica that is the leader, or the first local replica if none is.
// Sending commands directly to the leader avoids a forwarding hop.
func (s *Server) Queue() *broker.Server {
	for _, r := range s.replicas {
		if r.Leads() {
			return r
		}
	}
	return s.replicas[0]
}

// Size returns the number of members in the cluster. If the replica cannot report them, it returns
// the number of servers that the flags specify.
func (s *Server) Size() int {
	size := len(s.members.all)
	_ = s.Queue().Inspect(func(_ *mq.Machine, status broker.Status) { size = len(status.Members) })
	return size
}

// Stop closes the client connections and then stops the replicas. If a replica had already failed,
// the returned error includes the cause.
func (s *Server) Stop() error {
	s.cancel()
	s.starting.Wait()
	return s.close()
}

func (s *Server) close() error {
	return errors.Join(s.closePorts(), s.replicas.stop(), s.members.close())
}
