package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"quorumlab/mq/front"
	"quorumlab/mq/internal/frontend"
)

// Queue is the message queue that a [Server] offers. Package broker has one.
type Queue = front.Queue

// Server serves Kafka's clients. Set the fields before the first call of Serve.
type Server struct {
	Queue Queue
	// Users contains the passwords of the users, for SASL PLAIN. Without users, everyone may connect.
	Users map[string]string
	// Advertise is the HOST:PORT at which clients reach this server. The default is the address of
	// the first listener.
	Advertise string
	Log       *slog.Logger // the default is slog.Default()

	frontend frontend.Server[*gateway]
}

// ErrServerClosed is what Serve returns after Shutdown or Close.
var ErrServerClosed = errors.New("kafka: server closed")

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	advertised, err := parseAddress(cmp.Or(s.Advertise, l.Addr().String()))
	if err != nil {
		return errors.Join(fmt.Errorf("kafka: set Advertise to HOST:PORT: %w", err), l.Close())
	}
	return s.frontend.Serve(l, frontend.Protocol[*gateway]{
		Name: "Kafka", Queue: s.Queue, Log: s.Log, ErrClosed: ErrServerClosed,
		New: func(g *frontend.Gateway) *gateway {
			return &gateway{Gateway: g, users: s.Users, address: advertised, groupLimitSem: make(chan struct{}, 1)}
		},
		Serve: serve,
	})
}

// Shutdown closes all connections, and tells the other servers not to name this one any more. If
// the context ends before, Shutdown returns its error.
func (s *Server) Shutdown(ctx context.Context) error { return s.frontend.Shutdown(ctx) }

// Close closes all connections immediately.
func (s *Server) Close() error { return s.frontend.Close() }

// gateway is the server as the queue sees it.
type gateway struct {
	*frontend.Gateway
	users   map[string]string
	address address

	groupLimitSem  chan struct{} // has an element during executeWithinLimit
	firstClient    sync.Once     // see awaitUpgrade
	topicsUpgraded atomic.Bool   // see current
	mayCompact     atomic.Bool   // a topic may be compacted; see dueCleanings
}
