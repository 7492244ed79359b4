package servertest

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"time"

	"quorumlab/programs"
)

// clientStep is one step of a client: it chooses a server, and leaves at a time that is drawn before.
type clientStep struct {
	*programs.Machine
	r      *rand.Rand
	server int
	stay   time.Duration // at most
	polite bool          // it acknowledges whatever it gets, and closes its socket
}

// drawClientStep draws a step. Many end during the handshake or just after it.
func drawClientStep(m *programs.Machine, r *rand.Rand) clientStep {
	v := clientStep{Machine: m, r: r, server: 1 + r.IntN(len(m.Servers())), stay: between(r, 0, 3*time.Second)}
	if r.IntN(3) == 0 {
		v.stay = time.Duration(5 * math.Pow(20, r.Float64()) * float64(time.Millisecond))
	}
	return v
}

// withAmpleTime returns a step that a working server has time to serve.
func (s clientStep) withAmpleTime() clientStep {
	s.stay, s.polite = 5*time.Second, true
	return s
}

// connection is the socket of a step. When the time is over, all calls of the client library fail.
type connection struct {
	net.Conn
	ctx    context.Context // ends with the connection
	cancel func()
	began  time.Duration

	muteAt   time.Duration // what the client writes from then on is lost
	vanishes bool          // the socket stays open, and is not read any more
}

func (s clientStep) dial(port int) (*connection, error) {
	c := &connection{began: now(), muteAt: now() + s.stay}
	if !s.polite {
		c.vanishes = s.r.IntN(4) == 0
		c.muteAt -= pick(s.r, 0, 0, s.stay/2)
	}
	c.ctx, c.cancel = context.WithTimeout(context.Background(), s.stay)
	var err error
	if c.Conn, err = new(net.Dialer).DialContext(c.ctx, "tcp", s.Endpoint(s.server, port)); err != nil {
		c.cancel()
		return nil, err
	}
	context.AfterFunc(c.ctx, func() {
		if c.vanishes {
			c.Conn.SetDeadline(runStart)
			time.Sleep(10 * time.Second)
		}
		c.Conn.Close()
	})
	return c, nil
}

// heard reports whether what the client writes now may reach the server.
func (c *connection) heard() bool { return now() < c.muteAt && c.ctx.Err() == nil }

func (c *connection) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, net.ErrClosed
	}
	return c.Conn.Read(p)
}

func (c *connection) Write(p []byte) (int, error) {
	switch {
	case c.ctx.Err() != nil:
		return 0, net.ErrClosed
	case !c.heard():
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *connection) Close() error {
	c.cancel()
	return nil
}

// sleep reports whether the connection is still there after some time.
func (c *connection) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
	return c.ctx.Err() == nil
}

func (c *connection) String() string {
	return fmt.Sprintf("the connection to %v of %v", c.RemoteAddr(), c.began)
}
