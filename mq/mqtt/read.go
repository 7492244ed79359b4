package mqtt

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/server/budget"
)

// arrival is a packet that has been read but not yet handled.
type arrival struct {
	packets.Packet
	length  int
	counted int // bytes charged to the connection's memory account
}

const (
	// freePacket is the size up to which packets other than PUBLISH are exempt from the memory
	// budget, so that subscribers can always send acknowledgements.
	freePacket = 256
	// decodedOverhead is the approximate memory that a decoded packet uses in addition to its
	// encoded size.
	decodedOverhead = 512
	// A packet larger than longPacket is also charged for the copies made while decoding it and
	// building its commands.
	longPacket   = 16 << 10
	packetCopies = 5
	// slotBytes is the packet size that counts as one packet towards maxWaiting, the limit on
	// packets that have been read but not yet handled.
	slotBytes = 64 << 10
)

// read reads packets and passes them to the inbox. It ends the connection if no packet arrives
// within the timeout. A zero timeout means no limit.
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

// releasePacket releases the memory charged for a packet that has been handled. A large packet
// stays charged until its commands have completed.
func (c *connection) releasePacket(length, counted int) {
	if length < budget.LongRequest {
		c.share.In.Release(counted)
		return
	}
	c.then(func(error) { c.share.In.Release(counted) })
}

// extendReadDeadline restarts the timeout within which the client must send a complete packet.
func (c *connection) extendReadDeadline() { c.extend(c.conn.SetReadDeadline, c.readTimeout) }

// next reads and decodes a packet.
func (c *connection) next() (a arrival, err error) {
	kind, length, err := peekPacket(c.in, maxPacket)
	if err != nil {
		return a, err
	}
	// don't even read a large PUBLISH while publishers are blocked, because holding it could keep
	// memory full
	if kind == packets.PUBLISH && length > maxHeldBytes {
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

// readPacket reads the packet that peekPacket found, and returns the number of bytes charged to the
// memory account for it.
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
