package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/frontend"
	"quorumlab/mq/front"
)

// Queue is the message queue that a [Server] exposes to its clients. Package broker provides
// implementations.
type Queue = front.Queue

// Server is a Kafka protocol server. Its fields must be set before the first call to Serve.
type Server struct {
	Queue Queue
	// Users maps user names to passwords for SASL PLAIN authentication. If nil, any client may
	// connect.
	Users map[string]string
	// Advertise is the HOST:PORT address that clients are told to use for this server. If empty, it
	// defaults to the address of the first listener.
	Advertise string
	Log       *slog.Logger // if nil, slog.Default() is used

	frontend frontend.Server[*gateway]
}

// ErrServerClosed is returned by [Server.Serve] after a call to Shutdown or Close.
var ErrServerClosed = errors.New("kafka: server closed")

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	advertised, err := parseAddress(cmp.Or(s.Advertise, l.Addr().String()))
	if err != nil {
		return errors.Join(fmt.Errorf("kafka: invalid advertised address; set Advertise to HOST:PORT: %w", err), l.Close())
	}
	return s.frontend.Serve(l, frontend.Protocol[*gateway]{
		Name: "Kafka", Queue: s.Queue, Log: s.Log, ErrClosed: ErrServerClosed,
		New: func(g *frontend.Gateway) *gateway {
			return &gateway{Gateway: g, users: s.Users, address: advertised, groupLimitSem: make(chan struct{}, 1)}
		},
		Serve: serve,
	})
}

// Shutdown closes all connections and unregisters this server, so that other servers stop
// advertising it. If the context expires first, Shutdown returns an error that wraps the context's
// error.
func (s *Server) Shutdown(ctx context.Context) error { return s.frontend.Shutdown(ctx) }

// Close closes all connections immediately.
func (s *Server) Close() error { return s.frontend.Close() }

// gateway is the Kafka server's session with the queue.
type gateway struct {
	*frontend.Gateway
	users   map[string]string
	address address

	groupLimitSem  chan struct{} // semaphore that serialises calls to executeWithinLimit
	topicsUpgraded atomic.Bool   // see upgradeTopics
	mayCompact     atomic.Bool   // a compacted topic may exist; see dueCleanings
}

// rejoinTimeout is how long a new connection waits for a server that has lost contact with the
// majority.
const rejoinTimeout = 250 * time.Millisecond

// awaitQueue is like Await, but gives up quickly if the previous gateway expired. Kafka clients try
// the same broker multiple times before they request metadata from another broker, so a long wait
// would keep them away from the new leader.
func (g *gateway) awaitQueue() bool {
	if !g.ReplacesExpired {
		return g.Await()
	}
	select {
	case <-g.Started:
		return true
	case <-time.After(rejoinTimeout):
		return false
	}
}
