package front

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"
)

// Door accepts client connections from one or more listeners and passes each connection to the
// server's current gateway. G is the server's gateway type.
type Door[G comparable] struct {
	mu        sync.Mutex
	listeners map[net.Listener]bool
	gateway   G // zero until the first call to Serve
	closed    bool
}

// ErrClosed is returned by [Door.Serve] after a call to Close.
var ErrClosed = errors.New("server closed")

// acceptRetryDelay is how long Serve waits after a temporary error, such as running out of file
// descriptors, before it calls Accept again.
const acceptRetryDelay = 100 * time.Millisecond

// Serve accepts connections on l and calls serve for each connection in a new goroutine. It returns
// when the listener fails, or with [ErrClosed] after Close. The first call to Serve calls open to
// create the gateway.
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
			log.Warn("cannot accept a connection", "error", err)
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

// Replace calls open to create a successor for the expired gateway old. It does nothing if old has
// already been replaced or the Door is closed.
func (d *Door[G]) Replace(old G, open func() G) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.gateway == old && !d.closed {
		d.gateway = open()
	}
}

// Close closes all listeners and returns the current gateway. It returns the zero value of G if
// Serve was never called or the Door is already closed.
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
