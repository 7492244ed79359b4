package amqp

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"quorumlab/internal/server/budget"
)

// frameOverhead is the size of a frame excluding its payload: the type, channel, length and end
// marker.
const frameOverhead = 8

type frame struct {
	kind    byte
	channel uint16
	payload []byte // valid until the next frame is read
}

// frames reads frames from a connection.
type frames struct {
	from      *bufio.Reader
	limit     int             // maximum frame size, including overhead
	account   *budget.Account // memory account to which large frames are charged
	announced int             // total declared size of partially received messages
	skipsLong bool            // discard large frames, because the connection is closing

	// These buffers are reused by next.
	head  [frameOverhead - 1]byte
	short []byte
	long  *[maxFrame]byte // nil unless the last frame was larger than maxShortFrame
}

// maxShortFrame is the size of the largest frame buffer that a connection retains. Larger frames
// use pooled buffers.
const maxShortFrame = 16 << 10

var longFrames = sync.Pool{New: func() any { return new([maxFrame]byte) }}

// buffer returns a buffer for a frame's payload. For a large frame, it may block until memory is
// available.
func (f *frames) buffer(size int) ([]byte, error) {
	if size <= maxShortFrame {
		if cap(f.short) < size {
			f.short = make([]byte, size)
		}
		return f.short[:size], nil
	}
	if err := f.account.Take(maxFrame, f.announced); err != nil {
		return nil, err
	}
	f.long = longFrames.Get().(*[maxFrame]byte)
	return f.long[:size], nil
}

func (f *frames) releaseLong() {
	if f.long != nil {
		longFrames.Put(f.long)
		f.long = nil
		f.account.Release(maxFrame)
	}
}

// next reads the next frame. If the client has violated the protocol, the error is an *exception.
func (f *frames) next() (frame, error) {
	f.releaseLong()
	head := &f.head
	if _, err := io.ReadFull(f.from, head[:]); err != nil {
		return frame{}, err
	}
	size := int(binary.BigEndian.Uint32(head[3:]))
	// like RabbitMQ, apply the limit to the payload alone, because some clients forget to count the
	// frame's header and end marker
	if size > f.limit {
		return frame{}, newException(frameError, "frame of %d bytes is longer than the negotiated %d", size+frameOverhead, f.limit)
	}
	if f.skipsLong && size > maxShortFrame {
		_, err := f.from.Discard(size + 1)
		return frame{kind: frameBody}, err
	}
	payload, err := f.buffer(size)
	if err != nil {
		return frame{}, err
	}
	if _, err := io.ReadFull(f.from, payload); err != nil {
		return frame{}, err
	}
	end, err := f.from.ReadByte()
	if err != nil {
		return frame{}, err
	}
	if end != frameEnd {
		return frame{}, newException(frameError, "frame doesn't end with %d", frameEnd)
	}
	return frame{kind: head[0], channel: binary.BigEndian.Uint16(head[1:]), payload: payload[:size:size]}, nil
}

// encoder is implemented by the AMQP methods that a server can send.
type encoder interface{ appendTo(b []byte) []byte }

// beginFrame appends a frame header with a placeholder for the length. The frame must be completed
// by calling endFrame with the length that b had before beginFrame.
func beginFrame(b []byte, kind byte, channel uint16) []byte {
	return append(b, kind, byte(channel>>8), byte(channel), 0, 0, 0, 0)
}

func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start+3:], uint32(len(b)-start-frameOverhead+1))
	return append(b, frameEnd)
}

func appendMethod[M encoder](b []byte, channel uint16, m M) []byte {
	start := len(b)
	return endFrame(m.appendTo(beginFrame(b, frameMethod, channel)), start)
}

const basicClass = 60

// appendContent appends a message's header frame and body frames. The body is split into frames of
// at most limit bytes.
func appendContent(b []byte, channel uint16, properties, body []byte, limit int) []byte {
	start := len(b)
	b = beginFrame(b, frameHeader, channel)
	b = append(b, 0, basicClass, 0, 0)
	b = binary.BigEndian.AppendUint64(b, uint64(len(body)))
	if len(properties) == 0 {
		properties = []byte{0, 0}
	}
	b = endFrame(append(b, properties...), start)
	frames := len(body)/(limit-frameOverhead) + 1
	b = slices.Grow(b, len(body)+frames*frameOverhead) // avoids copying a large message repeatedly as the buffer grows
	for len(body) > 0 {
		n := min(len(body), limit-frameOverhead)
		start := len(b)
		b = endFrame(append(beginFrame(b, frameBody, channel), body[:n]...), start)
		body = body[n:]
	}
	return b
}
