// Package memnet provides in-memory network connections. Unlike net.Pipe, they are buffered, so a
// writer never blocks. Readers block only on channels and timers, so the connections work with
// testing/synctest.
package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// Listener is a net.Listener that accepts the connections created by its Dial method. Create it
// with [Listen].
type Listener struct {
	address net.Addr
	dialed  chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// Listen returns a listener whose Addr method returns the given address.
func Listen(address net.Addr) *Listener {
	return &Listener{address: address, dialed: make(chan net.Conn), closed: make(chan struct{})}
}

// Dial returns a new connection to the listener.
func (l *Listener) Dial() (net.Conn, error) {
	client, server := Pipe(l.address)
	return client, l.Offer(server)
}

// Offer passes an arbitrary connection to Accept. If the listener is closed, it closes c and
// returns net.ErrClosed.
func (l *Listener) Offer(c net.Conn) error {
	select {
	case l.dialed <- c:
		return nil
	case <-l.closed:
		_ = c.Close()
		return net.ErrClosed
	}
}

func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialed:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *Listener) Addr() net.Addr { return l.address }

// Pipe returns the two ends of a new in-memory connection.
func Pipe(address net.Addr) (net.Conn, net.Conn) {
	a, b := &buffer{changed: make(chan struct{})}, &buffer{changed: make(chan struct{})}
	return &conn{a, b, address}, &conn{b, a, address}
}

// buffer holds the data for one direction of a connection.
type buffer struct {
	mu                     sync.Mutex
	data                   []byte
	readerGone, writerGone bool
	deadline               time.Time // read deadline
	changed                chan struct{}
}

// update applies change to the buffer and wakes its reader. It returns net.ErrClosed if the reader
// has closed its end.
func (b *buffer) update(change func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.readerGone {
		return net.ErrClosed
	}
	change()
	close(b.changed)
	b.changed = make(chan struct{})
	return nil
}

type conn struct {
	in, out *buffer
	address net.Addr
}

func (c *conn) Read(p []byte) (int, error) {
	b := c.in
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		switch {
		case b.readerGone:
			return 0, net.ErrClosed
		case !b.deadline.IsZero() && !time.Now().Before(b.deadline):
			return 0, os.ErrDeadlineExceeded
		case len(b.data) > 0:
			n := copy(p, b.data)
			b.data = b.data[n:]
			return n, nil
		case b.writerGone:
			return 0, io.EOF
		}
		changed, late := b.changed, (<-chan time.Time)(nil)
		if !b.deadline.IsZero() {
			late = time.After(time.Until(b.deadline))
		}
		b.mu.Unlock()
		select {
		case <-changed:
		case <-late:
		}
		b.mu.Lock()
	}
}

func (c *conn) Write(p []byte) (n int, err error) {
	b := c.out
	_ = b.update(func() {
		if !b.writerGone {
			b.data, n = append(b.data, p...), len(p)
		}
	})
	if n < len(p) {
		return 0, &net.OpError{Op: "write", Net: "tcp", Addr: c.address, Err: net.ErrClosed}
	}
	return n, nil
}

func (c *conn) Close() error {
	_ = c.out.update(func() { c.out.writerGone = true })
	return c.in.update(func() { c.in.readerGone, c.in.data = true, nil })
}

func (c *conn) SetReadDeadline(t time.Time) error { return c.in.update(func() { c.in.deadline = t }) }
func (c *conn) SetDeadline(t time.Time) error     { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error  { return c.in.update(func() {}) }
func (c *conn) LocalAddr() net.Addr               { return c.address }
func (c *conn) RemoteAddr() net.Addr              { return c.address }
