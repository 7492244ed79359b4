// Package frontend is a server for a wire protocol, apart from the protocol itself. It
// puts the parts of package front together, and keeps track of the connections.
//
// A protocol has a type that embeds [*Gateway], a type that implements [Connection], and a
// [Server] that it starts with a [Protocol]. Package mqtt is the shorter example.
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

// Handler is a protocol's type that embeds [*Gateway].
type Handler interface {
	comparable
	// Prepare declares what the protocol needs in the queue, before clients are served.
	Prepare() error
	Base() *Gateway
}

// Protocol is what a [Server] needs to know.
type Protocol[H Handler] struct {
	Name      string // for the log
	Queue     front.Queue
	Log       *slog.Logger // the default is slog.Default()
	ErrClosed error        // what Serve returns after Shutdown or Close
	New       func(*Gateway) H
	// Serve returns when the connection has ended.
	Serve func(h H, conn net.Conn, share *budget.Client)
}

// Server accepts connections, and replaces its gateway whenever that expires.
type Server[H Handler] struct{ acceptor front.Door[H] }

// Serve accepts connections until the listener fails or the server is shut down. They use the budget
// that is attached to the listener.
func (s *Server[H]) Serve(l net.Listener, p Protocol[H]) error {
	p.Log = cmp.Or(p.Log, slog.Default())
	b := budget.Of(l)
	serve := func(h H, conn net.Conn) {
		if share := b.Connect(conn, p.Log); share != nil {
			defer share.Close()
			p.Serve(h, conn, share)
		}
	}
	err := s.acceptor.Serve(l, p.Log, func() H { return s.open(p, b) }, serve)
	if errors.Is(err, front.ErrClosed) {
		return p.ErrClosed
	}
	return err
}

func (s *Server[H]) open(p Protocol[H], b *budget.Budget) H {
	g := &Gateway{Gateway: front.NewGateway(p.Queue), Log: p.Log, Budget: b, quotas: newQuotas(), connections: map[Connection]uint64{}}
	h := p.New(g)
	go func() {
		switch err := g.Run(h.Prepare, g.setStuck); {
		case errors.Is(err, mq.ErrUnknownGateway):
			p.Log.Warn(p.Name + ": the queue has not heard from this server for too long; closing all connections")
			s.acceptor.Replace(h, func() H { return s.open(p, b) })
			g.endConnections(CutOff)
		case err != nil:
			p.Log.Error(p.Name+": no clients can be served", "error", err)
		}
	}()
	return h
}

// Current returns the current gateway, or the zero value after Shutdown or Close.
func (s *Server[H]) Current() H { return s.acceptor.Gateway() }

// Shutdown ends all connections, waits for their last commands, and leaves the queue. If
// the context ends before, Shutdown returns its error.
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

// Close ends all connections without waiting for them.
func (s *Server[H]) Close() error {
	h, err := s.acceptor.Close()
	if h != *new(H) {
		h.Base().endConnections(Closed)
	}
	return err
}
