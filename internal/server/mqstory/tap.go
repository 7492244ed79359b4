package mqstory

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
)

// Tap observes connections at the broker's end. Each connection calls the tap's functions
// sequentially.
type Tap struct {
	Decoder func() Decoder
	// Break, if non-nil, reports whether to break the connection at an event, so that the event's
	// frame is lost.
	Break func(Event) bool
	// Record is called with each event before its frame is passed on.
	Record func(Event)
}

// Wrap returns a tapped connection for the broker to use in place of c.
func (t *Tap) Wrap(c net.Conn) net.Conn { return &conn{Conn: c, tap: t, decoder: t.Decoder()} }

type conn struct {
	net.Conn
	tap *Tap

	mu      sync.Mutex
	decoder Decoder
	in, out []byte // bytes that have not been decoded yet
	passed  []byte // decoded bytes that Read has not returned yet
	broken  bool
}

// pass decodes and removes the next frame from buffer, and records its events. It returns the
// frame, or nil if the frame is lost.
func (c *conn) pass(toBroker bool, buffer *[]byte) (frame []byte, complete bool) {
	n, events := c.decoder.Next(toBroker, *buffer)
	frame, *buffer = (*buffer)[:n], (*buffer)[n:]
	c.broken = c.broken || c.tap.Break != nil && slices.ContainsFunc(events, c.tap.Break)
	for _, e := range events {
		e.Lost = c.broken && e.Step != Abandoned
		c.tap.Record(e)
	}
	if c.broken {
		frame = nil
	}
	return frame, n > 0
}

// Read returns at most one frame per call, so that the broker handles all earlier frames before a
// frame is lost.
func (c *conn) Read(p []byte) (int, error) {
	for {
		c.mu.Lock()
		if len(c.passed) == 0 {
			c.passed, _ = c.pass(true, &c.in)
		}
		n, broken := copy(p, c.passed), c.broken
		c.passed = c.passed[n:]
		c.mu.Unlock()
		if n > 0 || len(p) == 0 {
			return n, nil
		} else if broken {
			_ = c.Close()
			return 0, io.EOF
		}
		n, err := c.Conn.Read(p)
		c.mu.Lock()
		c.in = append(c.in, p[:n]...)
		c.mu.Unlock()
		if n == 0 && err != nil {
			return 0, err
		}
	}
}

func (c *conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.out = append(c.out, p...)
	var frames, frame []byte
	for complete := true; complete; frames = append(frames, frame...) {
		frame, complete = c.pass(false, &c.out)
	}
	broken := c.broken
	c.mu.Unlock()
	_, err := c.Conn.Write(frames)
	if broken {
		_ = c.Close()
		err = net.ErrClosed
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// Close closes the connection, and records any frames that the broker has not read as lost.
func (c *conn) Close() error {
	c.mu.Lock()
	c.broken = true
	for complete := true; complete; {
		_, complete = c.pass(true, &c.in)
	}
	for _, e := range c.decoder.End() {
		c.tap.Record(e)
	}
	c.mu.Unlock()
	return c.Conn.Close()
}

// CloseWrite half-closes the underlying connection, so that a server can end a TCP connection
// without a reset.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
