package mqtt

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/server/budget"
)

// arrival is a packet that has been read and not yet handled.
type arrival struct {
	packets.Packet
	length  int
	counted int // bytes in the connection's account
}

const (
	// freePacket is the length up to which other packets than PUBLISH never wait for memory. So
	// subscribers can always acknowledge.
	freePacket = 256
	// decodedOverhead is about the memory that a decoded packet needs beyond its length.
	decodedOverhead = 512
	// A packet above longPacket also counts with the copies that decoding and its commands make.
	longPacket   = 16 << 10
	packetCopies = 5
	// slotBytes is how much of a packet takes one of the maxWaiting places.
	slotBytes = 64 << 10
)

// read passes packets to the inbox. If the client is silent for too long, the connection is
// lost. Zero means that it may be.
func (c *connection) read(timeout time.Duration) {
	waiting := make(chan struct{}, maxWaiting)
	pass := func(a arrival) {
		slots := min(1+a.length/slotBytes, maxWaiting)
		for range slots {
			select {
			case waiting <- struct{}{}:
			case <-c.ended:
				return
			}
		}
		c.inbox.add(func() {
			c.handle(a.Packet)
			c.releasePacket(a.length, a.counted)
			for range slots {
				<-waiting
			}
		})
	}
	c.readTimeout = timeout
	for !c.hasEnded() {
		c.extendReadDeadline()
		a, err := c.next()
		if err != nil {
			c.drain(reasonFor(err))
			c.inbox.add(func() { c.end(byte(c.cause.Load())) })
			return
		}
		c.keepOrder(a.Packet)
		if !c.hold(a, pass) {
			pass(a)
		}
	}
}

// releasePacket gives back the memory of a packet that has been handled.
func (c *connection) releasePacket(length, counted int) {
	if length < budget.LongRequest {
		c.share.In.Release(counted)
		return
	}
	c.then(func(error) { c.share.In.Release(counted) })
}

// extendReadDeadline begins the time in which the client has to send the rest of a packet.
func (c *connection) extendReadDeadline() { c.extend(c.conn.SetReadDeadline, c.readTimeout) }

// next reads and decodes a packet.
func (c *connection) next() (a arrival, err error) {
	kind, length, err := peekPacket(c.in, maxPacket)
	if err != nil {
		return a, err
	}
	if kind == packets.PUBLISH && length > maxHeldBytes { // it could be what keeps the memory full
		if !c.awaitUnblocked() {
			return a, net.ErrClosed
		}
		c.extendReadDeadline()
	}
	packet, counted, err := c.readPacket(kind, length)
	if err != nil {
		return a, err
	}
	a.counted = counted
	a.length = length
	a.Packet, err = c.codec.decode(packet)
	if err != nil {
		return a, errMalformed
	}
	return a, nil
}

// readPacket reads the packet that peekPacket has found, and returns how many bytes the account counts for it.
func (c *connection) readPacket(kind byte, length int) (packet []byte, counted int, err error) {
	if kind != packets.PUBLISH && length <= freePacket {
		packet = make([]byte, length)
		_, err = io.ReadFull(c.in, packet)
		return packet, 0, err
	}
	packet, err = c.share.In.ReadFull(c.in, length)
	if err != nil {
		return nil, 0, err
	}
	if length > longPacket {
		err := c.share.In.Take(packetCopies*length, 0)
		return packet, length + packetCopies*length, err
	}
	c.share.In.Add(decodedOverhead)
	return packet, length + decodedOverhead, nil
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
