package amqp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/frontend"
	"quorumlab/internal/server/refusals"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Queue is the message queue that a [Server] exposes to its clients. Package broker provides
// implementations.
type Queue = front.Queue

// Server is an AMQP 0-9-1 server. Its fields must be set before the first call to Serve.
type Server struct {
	Queue Queue
	// Users maps user names to passwords. If nil, the only user is "guest" with the password
	// "guest", as in RabbitMQ.
	Users map[string]string
	Log   *slog.Logger // if nil, slog.Default() is used

	frontend frontend.Server[*gateway]
	refusals refusals.Log
}

// ErrServerClosed is returned by [Server.Serve] after a call to Shutdown or Close.
var ErrServerClosed = errors.New("amqp: server closed")

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	return s.frontend.Serve(l, frontend.Protocol[*gateway]{
		Name: "AMQP", Queue: s.Queue, Log: s.Log, ErrClosed: ErrServerClosed,
		New:   func(g *frontend.Gateway) *gateway { return &gateway{Gateway: g, feeds: map[string]*feed{}} },
		Serve: func(_ *gateway, conn net.Conn, client *budget.Client) { newConnection(s, conn, client).serve() },
	})
}

// Shutdown notifies all clients, closes their connections, and requeues their unacknowledged
// messages. If the context expires first, Shutdown returns an error that wraps the context's error.
func (s *Server) Shutdown(ctx context.Context) error { return s.frontend.Shutdown(ctx) }

// Close closes all connections immediately, without notifying clients. Any messages that are still
// leased are requeued when the server's gateway times out.
func (s *Server) Close() error { return s.frontend.Close() }

// admits reports whether a user's password is correct, and logs a warning if it is not.
func (s *Server) admits(client net.Addr, user, password string) bool {
	users := s.Users
	if users == nil {
		users = refusals.Guest
	}
	login := refusals.Login{Protocol: "AMQP", Client: client.String(), User: user, Password: password}
	if login.IsValid(users) {
		return true
	}
	s.refusals.WarnOfLogin(s.Log, login, users)
	return false
}

// gateway is the AMQP server's session with the queue.
type gateway struct {
	*frontend.Gateway
	mu    sync.Mutex
	feeds map[string]*feed // feeds that have consumers, by queue name
	acks  acknowledgements
}

// holder returns the ID of the consumer that holds all message leases on behalf of this server's
// clients.
func (g *gateway) holder() mq.ConsumerID { return g.ID.Consumer(0) }

// declare executes a DeclareQueue, DeclareExchange or Bind command, unless the command would exceed
// a server limit. If the virtual host has been deleted, the error is an exception.
func (c *connection) declare(d front.Question[mq.Declared]) (mq.Declared, error) {
	if err := c.gateway.Admit(d); err != nil {
		return mq.Declared{}, err
	}
	if c.host == vhost.Default {
		return front.Ask(c.gateway, d)
	}
	return c.declareInVhost(d)
}

func isLimit(err error) bool {
	_, ok := errors.AsType[*budget.LimitError](err)
	return ok
}
