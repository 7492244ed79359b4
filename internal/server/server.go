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
	"quorumlab/mq/broker"
)

// Config has the flags of quorumlab serve.
type Config struct {
	Dir      string
	Protocol string // one of broker.Protocols
	// ID is the number of the server in this process. If it is zero, the process runs three.
	ID    int
	Peers []string // such as 1=127.0.0.1:7001
	Join  bool

	Users  string // a file with names and passwords
	TLS    string // a folder with certificates
	Memory int64  // of the process; zero means the default
	// Insecure permits addresses that other machines can reach, also without Users and TLS.
	Insecure bool

	Ports     []Port
	Advertise string // where Kafka's clients reach this process

	Log *slog.Logger // the default is slog.Default()
	// Prepare is called when the queue first answers. The server is ready when it returns.
	Prepare func(context.Context, *broker.Server) error
	// Simulation is nil on a real machine.
	Simulation *Simulation
}

// Simulation adapts a server to a machine of package programs. Its network is private, so it needs
// neither users nor TLS.
type Simulation struct {
	// Watch replaces the measurement of the process, because all machines share one heap. It may be nil.
	Watch func(ctx context.Context, changed func(resources.Shortage))
	// LogMemory replaces Config.Memory as the limit of the log.
	LogMemory int64
	// Heartbeat is that of broker.Config.
	Heartbeat time.Duration
	// Wrap may replace the listeners for clients.
	Wrap func(net.Listener) net.Listener
}

// Server is a running process of the queue.
type Server struct {
	config   Config
	security security
	members  *members
	data     *dataDir
	replicas replicas
	ports    []*openPort
	budget   *budget.Budget // of all clients

	ready    chan struct{}
	failed   chan error // has the first error
	cancel   context.CancelFunc
	starting sync.WaitGroup
}

// Start opens the ports and the folder, and starts the replicas. It doesn't wait for other servers,
// except to ask them for their cluster if it has to join it. The context only limits that wait.
func Start(ctx context.Context, c Config) (*Server, error) {
	c.Log = cmp.Or(c.Log, slog.Default())
	s := &Server{config: c, budget: c.newBudget(), ready: make(chan struct{}), failed: make(chan error, 1)}
	if err := s.open(ctx); err != nil {
		return nil, errors.Join(err, s.close())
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

// open checks the flags before it touches the folder, so that a refused start leaves nothing behind.
func (s *Server) open(ctx context.Context) (err error) {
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
	if err != nil {
		return err
	}
	found, err := c.claimDataDir(ctx, s.members, s.security)
	if err != nil {
		return err
	}
	s.data = &dataDir{dir: c.Dir, manifest: found}
	if err := s.startReplicas(); err != nil {
		return err
	}
	return s.data.update(func(f *manifest) { f.Started = true })
}

// CheckProtocol checks the value of Config.Protocol.
func CheckProtocol(name string) error {
	if !slices.Contains(broker.Protocols(), name) {
		return fmt.Errorf("--protocol: %q is unknown; want raft or paxos", name)
	}
	return nil
}

// becomeReady joins the cluster if necessary, and begins to serve clients.
func (s *Server) becomeReady(ctx context.Context) error {
	if s.IsJoining() {
		if err := s.finishJoin(ctx); err != nil {
			return err
		}
	}
	alone := len(s.replicas) == 1
	if alone { // without a majority, it has to send clients to the others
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

// fail reports an error, unless it is nil or not the first.
func (s *Server) fail(err error) {
	if err == nil {
		return
	}
	select {
	case s.failed <- err:
	default:
	}
}

// Ready is closed once the queue has answered, and clients are served.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Failed receives the reason why the server can't go on. The caller must still call Stop.
func (s *Server) Failed() <-chan error { return s.failed }

// Queue returns the replica of this process that leads, or else the first. Clients of the leader save
// a step.
func (s *Server) Queue() *broker.Server {
	for _, r := range s.replicas {
		if r.Leads() {
			return r
		}
	}
	return s.replicas[0]
}

// Size returns the number of servers in the cluster, according to the flags.
func (s *Server) Size() int { return len(s.members.all) }

// Stop ends the connections of clients, and then the replicas. Its error includes why a replica has
// stopped by itself.
func (s *Server) Stop() error {
	s.cancel()
	s.starting.Wait()
	return s.close()
}

func (s *Server) close() error {
	return errors.Join(s.closePorts(), s.replicas.stop(), s.members.close())
}
