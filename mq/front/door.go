package front

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"
)

// Door accepts the connections of clients and passes them to the current gateway of a server.
// G is the server's own type for it.
type Door[G comparable] struct {
	mu        sync.Mutex
	listeners map[net.Listener]bool
	gateway   G // the zero value before the first listener
	closed    bool
}

// ErrClosed is what Serve returns after Close.
var ErrClosed = errors.New("server closed")

// acceptRetryDelay is how long the server waits for other connections to end if it has too many.
const acceptRetryDelay = 100 * time.Millisecond

// Serve accepts connections until the listener fails or the door is closed. The first call
// opens a gateway.
func (d *Door[G]) Serve(l net.Listener, log *slog.Logger, open func() G, serve func(g G, client net.Conn)) error {
	if !d.listen(l, open) {
		return errors.Join(ErrClosed, l.Close())
	}
	for {
		conn, err := l.Accept()
		if err == nil {
			go serve(d.Gateway(), conn)
			continue
		}
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ECONNABORTED) {
			log.Warn("can't accept a connection", "error", err)
			time.Sleep(acceptRetryDelay)
			continue
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.listeners, l)
		if d.closed {
			return ErrClosed
		}
		return err
	}
}

func (d *Door[G]) listen(l net.Listener, open func() G) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	if d.listeners == nil {
		d.listeners, d.gateway = make(map[net.Listener]bool), open()
	}
	d.listeners[l] = true
	return true
}

// Gateway returns the current gateway.
func (d *Door[G]) Gateway() G {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.gateway
}

// Replace opens a new gateway after the old one has expired.
func (d *Door[G]) Replace(old G, open func() G) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.gateway == old && !d.closed {
		d.gateway = open()
	}
}

// Close closes the listeners. It returns the gateway if this is the first call and there is
// one.
func (d *Door[G]) Close() (last G, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for l := range d.listeners {
		err = errors.Join(err, l.Close())
	}
	var none G
	last = d.gateway
	d.gateway = none
	d.closed = true
	return last, err
}
