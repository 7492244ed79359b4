package amqp

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/internal/frontend"
)

// connection is a client's connection. One goroutine reads it. Answers and messages are
// appended to out, and another goroutine writes them.
type connection struct {
	server  *Server
	gateway *gateway
	net     net.Conn
	client  *budget.Client
	frames  frames
	reader  reader

	user         string
	properties   []byte // of the client, as a table
	began        time.Time
	host         vhost.Host
	stopWatch    func()        // stops watching the host; may be nil
	owner        mq.ConsumerID // owns the connection's exclusive queues
	heartbeat    time.Duration
	limit        int // of a frame's length
	channels     map[uint16]*channel
	channelMax   uint16 // of channels
	capabilities capabilities
	lastRead     time.Time // when the time limit for reading was set

	transactionBytes atomic.Int64 // of all channels
	channelCount     atomic.Int64 // the length of channels, for other goroutines

	output
	failure   *exception      // why another goroutine has ended the connection
	exclusive map[string]bool // exclusive queues that the connection has declared
}

// capabilities are extensions that a client understands.
type capabilities struct {
	cancelNotify bool // basic.cancel from the server
	blocked      bool // connection.blocked
	authFailure  bool // connection.close after a wrong password
	// livePrefetch means that basic.qos also changes the limit of running consumers, as the
	// specification says and RabbitMQ doesn't. Celery's libraries expect this of every server with
	// another name than RabbitMQ. A worker raises its limit for each task with a countdown.
	livePrefetch bool
}

func newConnection(s *Server, conn net.Conn, client *budget.Client) *connection {
	c := &connection{
		server: s, net: conn, client: client, channels: map[uint16]*channel{}, exclusive: map[string]bool{},
		frames: frames{from: bufio.NewReader(client.In.Reader(conn)), account: client.In, limit: maxFrame}, limit: frameMinSize,
	}
	c.output.init(conn, client.Out)
	client.In.Resumed = c.extendReadDeadline
	client.In.Disconnect = func() {
		c.abort(newException(resourceError, "other clients need the memory of this connection's unfinished messages or transactions"))
	}
	return c
}

// serve handles the connection until it ends.
func (c *connection) serve() {
	err := c.open()
	if err == nil {
		err = c.handle()
	}
	if c.stopWatch != nil {
		c.stopWatch()
	}
	c.release()
	c.client.In.Close()
	c.mu.Lock()
	if c.failure != nil {
		err = c.failure
	}
	c.mu.Unlock()
	orderly := errors.Is(err, errClosed)
	if e := (*exception)(nil); errors.As(err, &e) {
		cmp.Or(c.server.Log, slog.Default()).Debug("AMQP: closing a connection", "client", c.net.RemoteAddr(), "reason", e)
		orderly = c.closeWith(e)
	}
	c.output.close()
	c.client.Out.Close()
	if c.gateway != nil {
		c.gateway.Unregister(c)
	}
	c.hangUp(orderly)
}

// hangUp closes the socket when the client has stopped sending. A socket with unread data would
// be reset, and the client could miss the last answer. For example, amqplib still sends messages
// after its connection.close.
//
// If the client has sent connection.close, the server lets it end the stream, as RabbitMQ does.
// Otherwise amqp091-go may see the end before the close-ok, and report an error.
func (c *connection) hangUp(clientCloses bool) {
	defer c.net.Close()
	if !clientCloses {
		half, ok := c.net.(interface{ CloseWrite() error })
		if !ok || half.CloseWrite() != nil {
			return
		}
	}
	c.net.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, _ = io.Copy(io.Discard, c.frames.from)
}

// lingerTimeout is how long a client may send after the end of its connection.
const lingerTimeout = 5 * time.Second

// errClosed means that the client has closed the connection in an orderly way.
var errClosed = errors.New("closed by the client")

// handle handles frames until the connection ends.
func (c *connection) handle() error {
	for {
		c.extendReadDeadline()
		f, err := c.frames.next()
		if err == nil {
			err = c.awaitUnblocked(f)
		}
		if err != nil {
			return err
		}
		switch {
		case f.kind == frameHeartbeat && f.channel == 0:
		case f.kind == frameHeartbeat:
			err = newException(unexpectedFrame, "heartbeats belong on channel 0")
		case f.kind != frameMethod && f.kind != frameHeader && f.kind != frameBody:
			err = newException(frameError, "unknown type %d of a frame", f.kind)
		case f.channel == 0:
			err = c.control(f)
		default:
			if e := c.pass(f); e != nil {
				err = e
			}
		}
		if err != nil {
			return err
		}
	}
}

// extendReadDeadline ends the connection if the client is silent for two heartbeats.
func (c *connection) extendReadDeadline() {
	if c.heartbeat == 0 {
		return
	}
	if now := time.Now(); now.Sub(c.lastRead) > c.heartbeat/4 {
		c.lastRead = now
		c.net.SetReadDeadline(now.Add(2*c.heartbeat + c.heartbeat/4))
		c.mu.Lock()
		if c.failure != nil { // abort has set another time limit
			c.net.SetReadDeadline(now)
		}
		c.mu.Unlock()
	}
}

// control handles a frame of channel 0, which belongs to the connection.
func (c *connection) control(f frame) error {
	if f.kind != frameMethod {
		return newException(unexpectedFrame, "only methods and heartbeats belong on channel 0")
	}
	c.reader.begin(f.payload)
	switch id := c.reader.long(); id {
	case idConnectionClose:
		for _, ch := range c.channels {
			ch.wait()
			ch.publishing.Wait()
		}
		c.release()
		c.gateway.flush()
		reply(c, 0, connectionCloseOk{})
		return errClosed
	case idConnectionUpdateSecret: // passwords don't expire
		reply(c, 0, connectionUpdateSecretOk{})
		return nil
	default:
		return newException(channelError, "unexpected method %d.%d on channel 0", id>>16, id&0xffff).causedBy(id)
	}
}

// pass passes a frame to its channel.
func (c *connection) pass(f frame) *exception {
	ch := c.channels[f.channel]
	if ch == nil {
		return c.openChannel(f)
	}
	return ch.handle(f)
}

// openChannel handles a frame for a channel that isn't open.
func (c *connection) openChannel(f frame) *exception {
	if f.kind != frameMethod {
		return errNoMethod()
	}
	c.reader.begin(f.payload)
	switch id := c.reader.long(); {
	case id == idChannelCloseOk: // both sides have closed the channel at the same time
		return nil
	case id != idChannelOpen:
		return newException(channelError, "expected 'channel.open'").causedBy(id)
	case len(c.channels) >= int(c.channelMax): // as in RabbitMQ, a channel may have any number
		return newException(notAllowed, "number of channels opened (%d) has reached the negotiated channel_max (%d)", len(c.channels), c.channelMax)
	}
	c.channels[f.channel] = newChannel(c, f.channel)
	c.channelCount.Add(1)
	reply(c, f.channel, channelOpenOk{})
	return nil
}

// release returns everything that the connection has to the queues: first the messages of
// its channels, then its exclusive queues.
func (c *connection) release() {
	for _, ch := range c.channels {
		ch.wait()
		c.mu.Lock()
		for _, cons := range ch.consumers { // so that no channel gets what another one returns
			cons.active = false
		}
		c.mu.Unlock()
	}
	for _, ch := range c.channels {
		ch.release()
	}
	clear(c.channels)
	c.mu.Lock()
	exclusive := c.exclusive
	c.exclusive = nil
	c.mu.Unlock()
	for name := range exclusive {
		c.gateway.Submit(mq.DeleteQueue{Queue: name, Owner: c.owner}, nil)
	}
}

// own notes an exclusive queue, which is deleted with the connection.
func (c *connection) own(queue string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.exclusive[queue] = true
}

// closeReasons has what clients are told when the server ends their connections.
var closeReasons = map[frontend.Reason]*exception{
	frontend.ShuttingDown: newException(connectionForced, "the server is shutting down"),
	frontend.CutOff:       newException(connectionForced, "the server was cut off from the queue; connect again"),
}

func (c *connection) End(reason frontend.Reason) { c.abort(closeReasons[reason]) }

// abort ends the connection from another goroutine. Without a reason, the client is not
// told.
func (c *connection) abort(reason *exception) {
	defer c.client.Out.Close() // goroutines may be waiting for memory
	defer c.client.In.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	if reason == nil {
		c.net.Close()
	} else if c.failure == nil {
		c.failure = reason
		c.net.SetReadDeadline(time.Now())
		time.AfterFunc(2*closeTimeout, func() { c.net.Close() }) // it may be waiting for the queue
	}
}

// closeTimeout is how long a client may take to confirm that its connection is closed.
const closeTimeout = time.Second

// closeWith tells the client why the connection ends, and waits for its confirmation. It reports
// whether the client has sent connection.close instead.
func (c *connection) closeWith(e *exception) (clientCloses bool) {
	reply(c, 0, connectionClose{ReplyCode: uint16(e.code), ReplyText: e.text, ClassId: uint16(e.method >> 16), MethodId: uint16(e.method)})
	c.net.SetReadDeadline(time.Now().Add(closeTimeout))
	c.frames.skipsLong = true
	for {
		f, err := c.frames.next()
		if err != nil {
			return clientCloses
		}
		if f.kind == frameMethod && f.channel == 0 {
			c.reader.begin(f.payload)
			switch c.reader.long() {
			case idConnectionClose:
				reply(c, 0, connectionCloseOk{})
				clientCloses = true
			case idConnectionCloseOk:
				return false
			}
		}
	}
}

// SetBlocked tells the client whether it should stop publishing.
func (c *connection) SetBlocked(blocked bool) {
	switch {
	case !c.capabilities.blocked:
	case blocked:
		reply(c, 0, connectionBlocked{Reason: "the queue does not answer"})
	default:
		reply(c, 0, connectionUnblocked{})
	}
}
