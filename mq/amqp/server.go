package amqp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/refusals"
	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/internal/frontend"
)

// Queue is the message queue that a [Server] offers. Package broker has one.
type Queue = front.Queue

// Server serves clients of AMQP 0-9-1. Set the fields before the first call of Serve.
type Server struct {
	Queue Queue
	// Users contains the passwords of the users. The default is the user guest with the
	// password guest, as in RabbitMQ.
	Users map[string]string
	Log   *slog.Logger // the default is slog.Default()

	frontend frontend.Server[*gateway]
	refusals refusals.Log
}

// ErrServerClosed is what Serve returns after Shutdown or Close.
var ErrServerClosed = errors.New("amqp: server closed")

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	return s.frontend.Serve(l, frontend.Protocol[*gateway]{
		Name: "AMQP", Queue: s.Queue, Log: s.Log, ErrClosed: ErrServerClosed,
		New:   func(g *frontend.Gateway) *gateway { return &gateway{Gateway: g, feeds: map[string]*feed{}} },
		Serve: func(_ *gateway, conn net.Conn, client *budget.Client) { newConnection(s, conn, client).serve() },
	})
}

// Shutdown closes all connections, after telling the clients, and returns their messages
// to the queues. If the context ends before, Shutdown returns its error.
func (s *Server) Shutdown(ctx context.Context) error { return s.frontend.Shutdown(ctx) }

// Close closes all connections immediately. Their messages return to the queues when the
// gateway's time has run out.
func (s *Server) Close() error { return s.frontend.Close() }

// admits checks a user's password, and logs if it is wrong.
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

// gateway is the server as the queue sees it.
type gateway struct {
	*frontend.Gateway
	mu    sync.Mutex
	feeds map[string]*feed // those with consumers, by queue
	acks  acknowledgements
}

// holder is the consumer that holds the leases of all messages.
func (g *gateway) holder() mq.ConsumerID { return g.ID.Consumer(0) }

// declare applies a DeclareQueue, DeclareExchange or Bind, unless it exceeds a limit.
func declare(g *gateway, c front.Question[mq.Declared]) (mq.Declared, error) {
	if err := g.Admit(c); err != nil {
		return mq.Declared{}, err
	}
	return front.Ask(g, c)
}

func isLimit(err error) bool {
	_, ok := errors.AsType[*budget.LimitError](err)
	return ok
}
