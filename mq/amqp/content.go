package amqp

import (
	"encoding/binary"
	"slices"
)

// content assembles a published message from its method frame, header frame and body frames.
type content struct {
	basicPublish
	waiting    bool // the header frame is expected next
	size       int  // total body size
	missing    int  // body bytes not yet received
	properties []byte
	body       []byte // the body received so far; the slice's capacity counts against the connection's memory budget
	counted    int    // property bytes charged to the connection's memory account
}

// maxCachedProperties is the size of the largest property buffer that a channel retains for reuse.
const maxCachedProperties = 1 << 10

// nextFrame returns the frame type that the client must send next.
func (c *content) nextFrame() byte {
	switch {
	case c.waiting:
		return frameHeader
	case c.missing > 0:
		return frameBody
	}
	return frameMethod
}

// keep returns the body in a buffer that will not be overwritten when the next frame is read.
func (c *content) keep(body []byte) []byte {
	if c.body != nil {
		return c.body
	}
	return slices.Clone(body)
}

// errUnexpected returns the exception for a frame whose type does not match nextFrame.
func (c *content) errUnexpected() *exception {
	switch c.nextFrame() {
	case frameHeader:
		return newException(unexpectedFrame, "expected content header for class 60, got non content header frame instead").causedBy(idBasicPublish)
	case frameBody:
		return newException(unexpectedFrame, "expected content body, got non content body frame instead").causedBy(idBasicPublish)
	}
	return errNoMethod()
}

func errNoMethod() *exception {
	return newException(unexpectedFrame, "expected method frame, got non method frame instead")
}

func (ch *channel) header(payload []byte) *exception {
	c, m := ch.connection, &ch.content
	if len(payload) < 14 || binary.BigEndian.Uint16(payload) != basicClass {
		return newException(unexpectedFrame, "unexpected content header")
	}
	m.waiting = false
	size, properties := binary.BigEndian.Uint64(payload[4:]), payload[12:]
	switch {
	case size > maxMessage:
		return newException(preconditionFailed, "message size %d is larger than configured max size %d", size, maxMessage)
	case size == 0:
		return ch.publish(properties, nil)
	case c.frames.announced+int(size) > c.client.IncompleteBytes:
		return newException(preconditionFailed, "incomplete messages of this connection are larger than %d bytes", c.client.IncompleteBytes)
	}
	if len(properties) > maxCachedProperties {
		if c.client.In.Take(len(properties), int(size)) != nil {
			return errEnded()
		}
		m.counted = len(properties)
	}
	m.size = int(size)
	m.missing = m.size
	m.properties = append(m.properties[:0], properties...)
	c.frames.announced += m.size + m.counted
	return nil
}

func (ch *channel) body(payload []byte) *exception {
	client, m := ch.connection.client, &ch.content
	if len(payload) > m.missing {
		return newException(unexpectedFrame, "unexpected content body")
	}
	m.missing -= len(payload)
	if len(payload) == m.size { // fast path: most messages fit in one frame
		defer ch.dropContent()
		return ch.publish(m.properties, payload)
	}
	grown, err := client.In.Grow(m.body, len(payload), m.size)
	if err != nil {
		return errEnded()
	}
	m.body = append(grown, payload...)
	if m.missing > 0 {
		return nil
	}
	defer ch.dropContent()
	return ch.publish(m.properties, m.body)
}

// dropContent releases the memory held by the current message, whether or not it is complete.
func (ch *channel) dropContent() {
	c, m := ch.connection, &ch.content
	c.client.In.Release(cap(m.body) + m.counted)
	c.frames.announced -= m.size + m.counted
	if m.counted > 0 {
		m.properties = nil
	}
	m.size = 0
	m.counted = 0
	m.body = nil
	ch.message[0] = nil
}

// errEnded is returned by a goroutine that was waiting for memory when the connection was aborted.
// The client receives the reason for the abort, not this exception.
func errEnded() *exception { return newException(connectionForced, "the connection has ended") }
