package servertest

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// proxy models a faulty TCP proxy in front of a server's peer port. The proxy keeps acknowledging
// the bytes that it loses, so neither end's TCP stack reports an error.
type proxy struct {
	connections []*proxiedConn
	brokenUntil time.Duration
}

// silence permanently silences the open connections, and any that are accepted within d.
func (p *proxy) silence(d time.Duration) {
	p.brokenUntil = now() + d
	for _, c := range p.connections {
		c.silent = true
	}
}

func (p *proxy) wrap(l net.Listener) net.Listener { return proxiedListener{l, p} }

type proxiedListener struct {
	net.Listener
	proxy *proxy
}

func (l proxiedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &proxiedConn{Conn: conn, silent: now() < l.proxy.brokenUntil, closed: make(chan struct{})}
	l.proxy.connections = append(l.proxy.connections, c)
	return c, nil
}

// proxiedConn is a connection through a proxy. Once it is silent, it forwards nothing in either
// direction, not even the end of the stream.
type proxiedConn struct {
	net.Conn
	silent  bool
	closing sync.Once
	closed  chan struct{}
}

func (c *proxiedConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if !c.silent || errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if err != nil {
			<-c.closed
			return 0, net.ErrClosed
		}
	}
}

func (c *proxiedConn) Write(b []byte) (int, error) {
	if c.silent {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *proxiedConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	if c.silent {
		return c.SetReadDeadline(runStart)
	}
	return c.Conn.Close()
}
