// Package frontend implements the protocol-independent parts of a wire protocol server. It combines
// the types in package front and tracks client connections.
//
// To add a protocol, define a type that embeds [*Gateway] and a type that implements [Connection],
// then start a [Server] with a [Protocol]. See package mqtt for an example.
package frontend

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"

	"quorumlab/internal/server/budget"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Handler is implemented by protocol-specific gateways, which embed [*Gateway].
type Handler interface {
	comparable
	// Prepare declares the queues and exchanges that the protocol needs. It is called before any
	// clients are served.
	Prepare() error
	Base() *Gateway
}

// Protocol describes a wire protocol to a [Server].
type Protocol[H Handler] struct {
	Name      string // prefix for log messages
	Queue     front.Queue
	Log       *slog.Logger // if nil, slog.Default() is used
	ErrClosed error        // returned by Server.Serve after Shutdown or Close
	New       func(*Gateway) H
	// Serve handles one client connection and returns when the connection is closed.
	Serve func(h H, conn net.Conn, share *budget.Client)
}

// Server accepts client connections, and creates a new gateway whenever the current gateway
// expires.
type Server[H Handler] struct{ acceptor front.Door[H] }

// Serve accepts connections until the listener fails or the server is shut down. Connections are
// charged to the budget that is attached to the listener.
func (s *Server[H]) Serve(l net.Listener, p Protocol[H]) error {
	p.Log = cmp.Or(p.Log, slog.Default())
	b := budget.Of(l)
	serve := func(h H, conn net.Conn) {
		if share := b.Connect(conn, p.Log); share != nil {
			defer share.Close()
			p.Serve(h, conn, share)
		}
	}
	err := s.acceptor.Serve(l, p.Log, func() H { return s.open(p, b, false) }, serve)
	if errors.Is(err, front.ErrClosed) {
		return p.ErrClosed
	}
	return err
}

func (s *Server[H]) open(p Protocol[H], b *budget.Budget, replacesExpired bool) H {
	g := &Gateway{Gateway: front.NewGateway(p.Queue), Log: p.Log, Budget: b, quotas: newQuotas(), connections: map[Connection]uint64{}}
	g.ReplacesExpired = replacesExpired
	h := p.New(g)
	if g.removed() != nil {
		go g.endWhenRemoved()
	}
	go func() {
		switch err := g.Run(h.Prepare, g.setStuck); {
		case g.IsRemoved(): // a new gateway could never start
		case errors.Is(err, mq.ErrUnknownGateway):
			p.Log.Warn(p.Name + ": this server's session with the queue has expired; closing all client connections")
			s.acceptor.Replace(h, func() H { return s.open(p, b, true) })
			g.endConnections(CutOff)
		case err != nil:
			p.Log.Error(p.Name+": cannot serve clients", "error", err)
		}
	}()
	return h
}

// Current returns the current gateway, or the zero value after Shutdown or Close.
func (s *Server[H]) Current() H { return s.acceptor.Gateway() }

// Shutdown closes all connections, waits for their pending commands, and unregisters the gateway
// from the queue. If the context expires first, Shutdown returns an error that wraps the context's
// error.
func (s *Server[H]) Shutdown(ctx context.Context) error {
	h, err := s.acceptor.Close()
	if h == *new(H) {
		return err
	}
	g, done := h.Base(), make(chan struct{})
	go func() {
		g.endConnections(ShuttingDown)
		g.registered.Wait()
		g.Pending.Wait()
		g.Leave()
		close(done)
	}()
	select {
	case <-done:
		return err
	case <-ctx.Done():
		return errors.Join(err, ctx.Err())
	}
}

// Close closes all connections without waiting for their pending commands.
func (s *Server[H]) Close() error {
	h, err := s.acceptor.Close()
	if h != *new(H) {
		h.Base().endConnections(Closed)
	}
	return err
}
