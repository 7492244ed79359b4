package mqtt

import (
	"bufio"
	"crypto/rand"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/internal/frontend"
)

const (
	greetingTimeout = 10 * time.Second // for the first packet
	writeTimeout    = 30 * time.Second // for a client that doesn't read
	maxWaiting      = 100              // packets that were read and not yet handled
	maxAliases      = 100              // topic aliases of a client
)

// lost is the reason to end a connection that is broken. It is not in the protocol.
const lost = 0xff

// connection is the connection of a client.
type connection struct {
	gateway *gateway
	conn    net.Conn
	in      *bufio.Reader
	out     *bufio.Writer
	codec   codec
	inbox   inbox
	held    held
	ended   chan struct{} // closed by end
	done    chan struct{} // closed when nothing is left to do
	ending  sync.Once
	reason  byte // for the end

	client   string
	consumer mq.ConsumerID
	queue    string // of the session
	expiry   uint32 // of the session, in seconds
	session  session
	will     *will // nil if there is none
	aliases  map[uint16]string
	longest  uint32 // packet that the client accepts; zero means no limit

	deliveries
}

func newConnection(g *gateway, conn net.Conn) *connection {
	return &connection{
		gateway: g, conn: conn, in: bufio.NewReader(conn), out: bufio.NewWriter(conn), inbox: newInbox(),
		ended: make(chan struct{}), done: make(chan struct{}), aliases: make(map[uint16]string),
	}
}

// end ends the connection. Any goroutine may call it.
func (c *connection) end(reason byte) {
	c.ending.Do(func() {
		c.reason = reason
		close(c.ended)
	})
}

func (c *connection) End(why frontend.Reason) { c.end(endings[why]) }

var endings = [...]byte{frontend.ShuttingDown: packets.DisconnectServerShuttingDown, frontend.CutOff: packets.DisconnectServerBusy, frontend.Closed: lost}

// SetBlocked does nothing, because MQTT has no such packet.
func (c *connection) SetBlocked(bool) {}

func (c *connection) serve() {
	defer close(c.done)
	if c.gateway == nil || !c.gateway.Await() || !c.gateway.Register(c) { // nil after Shutdown
		_ = c.conn.Close()
		return
	}
	defer c.gateway.Unregister(c)
	defer c.conn.Close()
	defer c.gateway.leave(c)
	connect := c.greet()
	if connect == nil || !c.begin(connect) {
		return
	}
	go c.read(time.Duration(connect.KeepAlive) * time.Second * 3 / 2)
	c.run()
	if c.reason != lost && c.reason != packets.DisconnectNormalDisconnection {
		c.send(&packets.Disconnect{ReasonCode: c.reason, Properties: &packets.Properties{}})
		_ = c.flush() // the client may be gone
	}
	c.stopDeliveries()
	c.closeWill(c.reason != packets.DisconnectNormalDisconnection)
	c.closeSession()
}

// greet reads the first packet and checks it. It returns nil if the client may not connect.
func (c *connection) greet() *packets.Connect {
	_ = c.conn.SetReadDeadline(time.Now().Add(greetingTimeout))
	packet, err := readPacket(c.in, maxConnect)
	if err != nil {
		return nil
	}
	if c.codec, err = codecOf(packet); errors.Is(err, errVersion) {
		return c.refuse(packets.ConnackUnsupportedProtocolVersion)
	} else if err != nil {
		return nil // it is another protocol
	}
	first, err := c.codec.decode(packet)
	p, ok := first.(*packets.Connect)
	if err != nil || !ok {
		return c.refuse(packets.ConnackMalformedPacket)
	}
	switch {
	case p.Properties.AuthMethod != "":
		return c.refuse(packets.ConnackBadAuthenticationMethod)
	case c.gateway.users != nil && !frontend.CheckPassword(c.gateway.users, p.Username, string(p.Password)):
		return c.refuse(packets.ConnackBadUsernameOrPassword)
	case p.ClientID == "" && !p.CleanStart && p.ProtocolVersion < 5:
		return c.refuse(packets.ConnackInvalidClientID)
	case p.WillFlag && (!validTopic(p.WillTopic) || p.WillQOS > 2):
		return c.refuse(packets.ConnackTopicNameInvalid)
	}
	return p
}

func (c *connection) refuse(reason byte) *packets.Connect {
	c.send(&packets.Connack{ReasonCode: reason, Properties: &packets.Properties{}})
	_ = c.flush() // the client may be gone
	return nil
}

// begin opens the session and answers the first packet.
func (c *connection) begin(p *packets.Connect) bool {
	answer := &packets.Connack{Properties: &packets.Properties{}}
	c.client = p.ClientID
	if c.client == "" {
		c.client = "auto-" + rand.Text()
		answer.Properties.AssignedClientID = c.client
	}
	if asked := p.Properties.SessionExpiryInterval; asked != nil {
		if c.expiry = min(*asked, longestExpiry); c.expiry < *asked {
			answer.Properties.SessionExpiryInterval = &c.expiry
		}
	}
	if longest := p.Properties.MaximumPacketSize; longest != nil {
		c.longest = *longest
	}
	c.consumer = c.gateway.NewConsumer()
	c.queue = nameFor("session", c.client)
	c.gateway.admit(c)
	present, err := c.openSession(p.CleanStart)
	if err == nil {
		err = c.openWill(p)
	}
	if err != nil {
		c.gateway.Log.Warn("MQTT: can't open a session", "client", c.client, "error", err)
		c.gateway.Queue.Do(mq.Unsubscribe{Queue: c.queue, Consumer: c.consumer}, ignore) // so that the client can try again
		c.refuse(packets.ConnackServerUnavailable)
		return false
	}
	aliases, longest := uint16(maxAliases), uint32(maxPacket)
	answer.SessionPresent = present
	answer.Properties.TopicAliasMaximum, answer.Properties.MaximumPacketSize = &aliases, &longest
	c.send(answer)
	c.startDeliveries(p.Properties.ReceiveMaximum)
	_ = c.flush() // if the client is gone, read notices, and the session is closed in order
	return true
}

// read passes packets to the inbox. If the client is silent for too long, the connection is
// lost. Zero means that it may be.
func (c *connection) read(patience time.Duration) {
	waiting := make(chan struct{}, maxWaiting)
	pass := func(p packets.Packet) {
		select {
		case waiting <- struct{}{}:
			c.inbox.add(func() {
				c.handle(p)
				<-waiting
			})
		case <-c.ended:
		}
	}
	for {
		deadline := time.Time{}
		if patience > 0 {
			deadline = time.Now().Add(patience)
		}
		_ = c.conn.SetReadDeadline(deadline)
		packet, err := readPacket(c.in, maxPacket)
		var p packets.Packet
		if err == nil {
			if p, err = c.codec.decode(packet); err != nil {
				err = errMalformed
			}
		}
		if err != nil {
			c.inbox.add(func() { c.end(reasonFor(err)) })
			return
		}
		if !c.hold(p, len(packet), pass) {
			pass(p)
		}
	}
}

func reasonFor(err error) byte {
	var slow net.Error
	switch {
	case errors.Is(err, errTooLong):
		return packets.DisconnectPacketTooLarge
	case errors.Is(err, errMalformed):
		return packets.DisconnectMalformedPacket
	case errors.As(err, &slow) && slow.Timeout():
		return packets.DisconnectKeepAliveTimeout
	}
	return lost
}

// run does what is in the inbox until the connection ends.
func (c *connection) run() {
	for {
		select {
		case <-c.ended:
			return
		case <-c.inbox.wake:
		}
		for _, f := range c.inbox.take() {
			select {
			case <-c.ended:
				return
			default:
				f()
			}
		}
		c.acknowledge()
		if c.flush() != nil {
			c.end(lost)
		}
	}
}

// send writes a packet to the buffer.
func (c *connection) send(p packets.Packet) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	_ = c.codec.write(c.out, p) // flush returns the error
}

func (c *connection) flush() error {
	_ = c.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	return c.out.Flush()
}

func (c *connection) handle(p packets.Packet) {
	switch p := p.(type) {
	case *packets.Publish:
		c.publish(p)
	case *packets.Pubrel:
		c.release(p.PacketID)
	case *packets.Puback:
		c.confirmed(p.PacketID)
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

func (c *connection) disconnect(p *packets.Disconnect) {
	if expiry := p.Properties.SessionExpiryInterval; expiry != nil {
		if c.expiry == 0 && *expiry > 0 {
			c.end(packets.DisconnectProtocolError)
			return
		}
		c.expiry = min(*expiry, longestExpiry)
	}
	if p.ReasonCode == packets.DisconnectDisconnectWithWillMessage {
		c.end(lost)
		return
	}
	c.end(packets.DisconnectNormalDisconnection)
}
