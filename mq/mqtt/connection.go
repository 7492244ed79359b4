package mqtt

import (
	"bufio"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/frontend"
)

const (
	connectTimeout = 10 * time.Second // time limit for receiving the CONNECT packet
	writeTimeout   = 30 * time.Second // time limit for writing to a client that has stopped reading
	closeTimeout   = time.Second      // how long to wait for the queue before closing the socket
	// These are the grace periods in which a closing connection may still read and write.
	drainReadTimeout  = 50 * time.Millisecond
	drainWriteTimeout = 250 * time.Millisecond

	maxWaiting = 100 // maximum number of packets read but not yet handled
	maxAliases = 100 // maximum number of topic aliases per client
)

// lost is a pseudo reason code, not defined by MQTT, that closes a connection without sending a
// DISCONNECT packet.
const lost = 0xff

// connection is an MQTT client connection.
type connection struct {
	*session    // nil until the CONNECT packet has been read
	conn        net.Conn
	share       *budget.Client
	in          *bufio.Reader
	readTimeout time.Duration // time limit for reading a packet; used only by the reader
	out         *bufio.Writer
	codec       codec
	inbox       inbox
	held        held

	deadlines sync.Mutex
	cause     atomic.Uint32 // MQTT reason code with which a graceful close was first requested, or zero; see drain
	ending    sync.Once
	reason    byte          // first reason code passed to end
	ended     chan struct{} // closed by the end method
	done      chan struct{} // closed when the client's next connection may take the session

	aliases           map[uint16]string
	maxPacketSize     uint32      // largest packet that the client accepts; zero means unlimited
	unacknowledged    []*numbered // QoS 2 publishes awaiting a PUBREC, oldest first
	subscriptionBytes int         // total encoded size of the session's subscriptions
	deliveries
}

func serve(g *gateway, conn net.Conn, share *budget.Client) {
	c := &connection{
		conn: conn, share: share, in: bufio.NewReader(conn), out: bufio.NewWriter(share.Out.Writer(conn)), inbox: newInbox(),
		ended: make(chan struct{}), done: make(chan struct{}), aliases: make(map[uint16]string),
	}
	share.In.Resumed = c.extendReadDeadline
	share.In.Disconnect = func() { c.end(packets.DisconnectQuotaExceeded) }
	if g == nil || !g.Await() || !g.Register(c) { // g is nil after Shutdown
		if g != nil && g.IsRemoved() && c.readConnect(g) != nil {
			c.reject(packets.ConnackServerMoved)
		}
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
	_ = c.out.Flush() // the client may already have disconnected
	c.finish()
}

// drain ends the connection after handling the packets that have already arrived, which may include
// acknowledgements or a DISCONNECT. It is safe to call from any goroutine.
func (c *connection) drain(reason byte) {
	c.deadlines.Lock()
	defer c.deadlines.Unlock()
	if c.cause.CompareAndSwap(0, uint32(reason)) {
		_ = c.conn.SetReadDeadline(time.Now().Add(drainReadTimeout))
		_ = c.conn.SetWriteDeadline(time.Now().Add(drainWriteTimeout))
	}
}

// takenOver ends the connection because a newer connection has claimed its session. It works even
// if the connection has stopped reading (see hold).
func (c *connection) takenOver() {
	c.drain(packets.DisconnectSessionTakenOver)
	time.AfterFunc(2*drainWriteTimeout, func() { c.end(packets.DisconnectSessionTakenOver) })
}

// extend sets a socket deadline to d from now, or clears the deadline if d is zero. It does nothing
// once the connection has started to close.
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

// end ends the connection immediately. It is safe to call from any goroutine.
func (c *connection) end(reason byte) {
	c.ending.Do(func() {
		c.reason = reason
		close(c.ended)
		c.drain(reason)
		c.share.In.Close() // unblock the reader if it is waiting for memory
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
	// force the close later, in case the connection's goroutine is stuck waiting for the queue
	time.AfterFunc(closeTimeout, func() { _ = c.conn.Close() })
}

var closeReasons = [...]byte{
	frontend.ShuttingDown: packets.DisconnectServerShuttingDown,
	frontend.CutOff:       packets.DisconnectServerBusy,
	frontend.Closed:       lost,
	frontend.Removed:      packets.DisconnectServerMoved,
}

// SetBlocked does nothing, because MQTT has no packet that tells a client to stop publishing.
func (c *connection) SetBlocked(bool) {}

// run is the connection's event loop. It executes the functions in the inbox until the connection
// ends.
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

// whenStored calls f on the connection's goroutine once all commands submitted so far have
// succeeded. If any command fails, the connection ends and f is not called.
func (c *connection) whenStored(f func()) {
	c.then(func(err error) {
		if err == nil {
			c.inbox.add(f)
		}
	})
}

func (c *connection) sendWhenStored(p packets.Packet) { c.whenStored(func() { c.send(p) }) }

// send writes a packet to the output buffer. Write errors are reported by the next Flush.
func (c *connection) send(p packets.Packet) {
	c.extend(c.conn.SetWriteDeadline, writeTimeout)
	_ = c.codec.write(c.out, p)
}

// write is like send, but for packets that are already encoded.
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
