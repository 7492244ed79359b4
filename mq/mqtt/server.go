package mqtt

import (
	"context"
	"errors"
	"log/slog"
	"net"

	"quorumlab/internal/server/frontend"
	"quorumlab/mq/front"
)

// Queue is the message queue that a [Server] exposes to its clients. Package broker provides
// implementations.
type Queue = front.Queue

// Server is an MQTT server. Its fields must be set before the first call to Serve.
type Server struct {
	Queue Queue
	// Users maps user names to passwords. If nil, any client may connect.
	Users map[string]string
	Log   *slog.Logger // if nil, slog.Default() is used

	frontend frontend.Server[*gateway]
}

// ErrServerClosed is returned by [Server.Serve] after a call to Shutdown.
var ErrServerClosed = errors.New("mqtt: server closed")

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	return s.frontend.Serve(l, frontend.Protocol[*gateway]{
		Name: "MQTT", Queue: s.Queue, Log: s.Log, ErrClosed: ErrServerClosed,
		New: func(g *frontend.Gateway) *gateway {
			return &gateway{Gateway: g, users: s.Users}
		},
		Serve: serve,
	})
}

// Shutdown closes all connections and requeues their unacknowledged messages. If the context
// expires first, Shutdown returns an error that wraps the context's error.
func (s *Server) Shutdown(ctx context.Context) error { return s.frontend.Shutdown(ctx) }
