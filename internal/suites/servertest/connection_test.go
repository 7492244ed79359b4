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

// clientStep is one client action: the client connects to a server, and disconnects after a
// predetermined time.
type clientStep struct {
	*programs.Machine
	r           *rand.Rand
	server      int
	stay        time.Duration // maximum lifetime of the connection
	wellBehaved bool          // the client acknowledges every message and closes its socket
}

// randomClientStep returns a random step. Many steps end during or just after the handshake.
func randomClientStep(m *programs.Machine, r *rand.Rand) clientStep {
	v := clientStep{Machine: m, r: r, server: 1 + r.IntN(len(m.Servers())), stay: between(r, 0, 3*time.Second)}
	if r.IntN(3) == 0 {
		v.stay = time.Duration(5 * math.Pow(20, r.Float64()) * float64(time.Millisecond))
	}
	return v
}

// withAmpleTime returns a well-behaved copy of s that lasts long enough for a healthy server to respond.
func (s clientStep) withAmpleTime() clientStep {
	s.stay, s.wellBehaved = 5*time.Second, true
	return s
}

// connection is the socket that a step uses. Once the step's time is up, all calls to the client
// library fail.
type connection struct {
	net.Conn
	ctx    context.Context // cancelled when the connection ends
	cancel func()
	began  time.Duration

	muteAt   time.Duration // writes from this time on are dropped
	vanishes bool          // when the step ends, the socket stays open but is no longer read
}

func (s clientStep) dial(port int) (*connection, error) {
	c := &connection{began: now(), muteAt: now() + s.stay}
	if !s.wellBehaved {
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

// writesArrive reports whether a write at the current time may reach the server.
func (c *connection) writesArrive() bool { return now() < c.muteAt && c.ctx.Err() == nil }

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
	case !c.writesArrive():
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *connection) Close() error {
	c.cancel()
	return nil
}

// sleep waits for d or until the connection ends, and reports whether it is still open.
func (c *connection) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
	return c.ctx.Err() == nil
}

func (c *connection) String() string {
	return fmt.Sprintf("the connection to %v opened at %v", c.RemoteAddr(), c.began)
}
