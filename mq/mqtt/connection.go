package mqtt

import (
	"bufio"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/server/budget"
	"quorumlab/mq/internal/frontend"
)

const (
	connectTimeout = 10 * time.Second // for the first packet
	writeTimeout   = 30 * time.Second // for a client that doesn't read
	closeTimeout   = time.Second      // for the queue, before the socket is closed
	// A connection that has to end may still read and write for these times.
	drainReadTimeout  = 50 * time.Millisecond
	drainWriteTimeout = 250 * time.Millisecond

	maxWaiting = 100 // packets that were read and not yet handled
	maxAliases = 100 // topic aliases of a client
)

// lost is the reason to end a connection without a DISCONNECT packet. It is not in the protocol.
const lost = 0xff

// connection is the connection of a client.
type connection struct {
	*session    // nil before the first packet
	conn        net.Conn
	share       *budget.Client
	in          *bufio.Reader
	readTimeout time.Duration // for a packet; only the reader uses it
	out         *bufio.Writer
	codec       codec
	inbox       inbox
	held        held

	deadlines sync.Mutex
	cause     atomic.Uint32 // the first reason given to hurry, or zero
	ending    sync.Once
	reason    byte          // the first reason given to end
	ended     chan struct{} // closed by end
	done      chan struct{} // closed when the session is free for the client's next connection

	aliases        map[uint16]string
	maxPacketSize  uint32      // packet that the client accepts; zero means no limit
	unacknowledged []*numbered // oldest first
	deliveries
}

func serve(g *gateway, conn net.Conn, share *budget.Client) {
	c := &connection{
		conn: conn, share: share, in: bufio.NewReader(conn), out: bufio.NewWriter(share.Out.Writer(conn)), inbox: newInbox(),
		ended: make(chan struct{}), done: make(chan struct{}), aliases: make(map[uint16]string),
	}
	share.In.Resumed = c.extendReadDeadline
	share.In.Disconnect = func() { c.end(packets.DisconnectQuotaExceeded) }
	if g == nil || !g.Await() || !g.Register(c) { // nil after Shutdown
		_ = conn.Close()
		return
	}
	defer g.Unregister(c)
	defer conn.Close()
	connect := c.readConnect(g)
	if connect == nil {
		return
	}
	c.session = newSession(g, clientOf(connect))
	c.abandoned = c.isAbandoned
	defer g.forget(c)
	if !g.admit(c) || !c.begin(connect) {
		return
	}
	go c.read(time.Duration(connect.KeepAlive) * time.Second * 3 / 2)
	c.run()
	_ = conn.SetWriteDeadline(time.Now().Add(drainWriteTimeout))
	if c.reason != lost {
		c.send(&packets.Disconnect{ReasonCode: c.reason})
	}
	_ = c.out.Flush() // the client may be gone
	c.finish()
}

// drain ends the connection once the packets that have arrived are handled. They may include
// acknowledgements or a DISCONNECT. Any goroutine may call it.
func (c *connection) drain(reason byte) {
	c.deadlines.Lock()
	defer c.deadlines.Unlock()
	if c.cause.CompareAndSwap(0, uint32(reason)) {
		_ = c.conn.SetReadDeadline(time.Now().Add(drainReadTimeout))
		_ = c.conn.SetWriteDeadline(time.Now().Add(drainWriteTimeout))
	}
}

// takenOver ends the connection for a newer one, also if it has stopped reading (see hold).
func (c *connection) takenOver() {
	c.drain(packets.DisconnectSessionTakenOver)
	time.AfterFunc(2*drainWriteTimeout, func() { c.end(packets.DisconnectSessionTakenOver) })
}

// extend sets a deadline of the socket, unless the connection is ending. Zero means none.
func (c *connection) extend(set func(time.Time) error, d time.Duration) {
	c.deadlines.Lock()
	defer c.deadlines.Unlock()
	switch {
	case c.cause.Load() != 0:
	case d == 0:
		_ = set(time.Time{})
	default:
		_ = set(time.Now().Add(d))
	}
}

// end ends the connection now. Any goroutine may call it.
func (c *connection) end(reason byte) {
	c.ending.Do(func() {
		c.reason = reason
		close(c.ended)
		c.drain(reason)
		c.share.In.Close() // the reader may be waiting for memory
		c.share.Work.Close()
	})
}

func (c *connection) hasEnded() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

func (c *connection) End(reason frontend.Reason) {
	c.end(closeReasons[reason])
	time.AfterFunc(closeTimeout, func() { _ = c.conn.Close() }) // it may be waiting for the queue
}

var closeReasons = [...]byte{frontend.ShuttingDown: packets.DisconnectServerShuttingDown, frontend.CutOff: packets.DisconnectServerBusy, frontend.Closed: lost}

// SetBlocked does nothing, because MQTT has no such packet.
func (c *connection) SetBlocked(bool) {}

// run does what is in the inbox until the connection ends.
func (c *connection) run() {
	for !c.hasEnded() {
		if c.cause.Load() == 0 {
			c.deliver()
			c.fetch()
		}
		c.memory.Cancel()
		if c.out.Flush() != nil {
			c.drain(lost)
		}
		select {
		case <-c.ended:
		case <-c.inbox.wake:
		}
		for _, f := range c.inbox.take() {
			if !c.hasEnded() {
				f()
			}
		}
	}
}

// whenStored calls f on the connection's goroutine, once all commands so far have succeeded.
// If one fails, the connection ends instead.
func (c *connection) whenStored(f func()) {
	c.then(func(err error) {
		if err == nil {
			c.inbox.add(f)
		}
	})
}

func (c *connection) sendWhenStored(p packets.Packet) { c.whenStored(func() { c.send(p) }) }

// send writes a packet to the buffer. Flush returns any error.
func (c *connection) send(p packets.Packet) {
	c.extend(c.conn.SetWriteDeadline, writeTimeout)
	_ = c.codec.write(c.out, p)
}

// write is like send, for encoded packets.
func (c *connection) write(parts [][]byte) {
	for _, part := range parts {
		if len(part) > c.out.Available() || c.out.Buffered() == 0 {
			c.extend(c.conn.SetWriteDeadline, writeTimeout)
		}
		_, _ = c.out.Write(part)
	}
}

func (c *connection) handle(p packets.Packet) {
	switch p := p.(type) {
	case *packets.Publish:
		c.publish(p)
	case *packets.Pubrel:
		c.release(p.PacketID)
	case *packets.Puback:
		c.confirmed(p.PacketID, 1)
	case *packets.Pubrec:
		c.received(p.PacketID, p.ReasonCode)
	case *packets.Pubcomp:
		c.completed(p.PacketID)
	case *packets.Subscribe:
		c.subscribe(p)
	case *packets.Unsubscribe:
		c.unsubscribe(p)
	case *packets.Pingreq:
		c.send(&packets.Pingresp{})
	case *packets.Disconnect:
		c.disconnect(p)
	default:
		c.end(packets.DisconnectProtocolError)
	}
}
