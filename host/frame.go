package host

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"quorumlab/node"
)

// A frame is the wire encoding of a message. Integers are little-endian.
//
//	magic     4 bytes  "QLH" followed by the format version
//	checksum  4 bytes  CRC-32C of the rest of the frame
//	length    4 bytes  length of the payload
//	from      4 bytes  ID of the sender
//	to        4 bytes  ID of the receiver
//	type      4 bytes  number of the message type
//	payload            see messageTypes
const (
	frameMagic   = "QLH"
	frameVersion = 1
	headerLength = 24

	// maxPayload is twice the size of the largest command that the protocols accept.
	maxPayload = 128 << 20
	// longPayload is the size above which messages are rare, so their buffers are not kept for
	// reuse.
	longPayload = 2 << 20
	// sharedPayload is the size above which a decoded message aliases its payload instead of
	// copying it.
	sharedPayload = 256 << 10
	// readStep is the chunk size in which large payloads are read.
	readStep = 256 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frame is a decoded incoming message.
type frame struct {
	from, to node.ID
	message  node.Message
	size     int    // in bytes
	greeting string // the most recent greeting received on the connection
}

// frameWriter writes messages to a connection.
type frameWriter struct {
	*bufio.Writer
	encoder  *encoder
	from, to node.ID
}

// errTooLong indicates that an encoded message exceeds maxPayload.
var errTooLong = errors.New("message too long")

func (t *messageTypes) newFrameWriter(w io.Writer, from, to node.ID) *frameWriter {
	return &frameWriter{Writer: bufio.NewWriterSize(w, 64<<10), encoder: t.newEncoder(), from: from, to: to}
}

// write encodes a message and writes it to the buffer. If the message can't be encoded, nothing is
// written.
func (w *frameWriter) write(m node.Message) error {
	number, payload, err := w.encoder.encode(m)
	if err != nil {
		return err
	}
	if len(payload) > maxPayload {
		return fmt.Errorf("%w: %T is %d bytes, but the limit is %d", errTooLong, m, len(payload), maxPayload)
	}
	var header [headerLength]byte
	copy(header[:], frameMagic)
	header[3] = frameVersion
	for i, field := range []uint32{uint32(len(payload)), uint32(w.from), uint32(w.to), number} {
		binary.LittleEndian.PutUint32(header[8+4*i:], field)
	}
	checksum := crc32.Update(crc32.Checksum(header[8:], castagnoli), castagnoli, payload)
	binary.LittleEndian.PutUint32(header[4:], checksum)
	_, _ = w.Write(header[:]) // any write error is returned by Flush
	_, _ = w.Write(payload)
	if cap(payload) > longPayload {
		w.encoder = w.encoder.types.newEncoder()
	}
	return nil
}

// frameReader reads messages from a connection.
type frameReader struct {
	io.Reader
	decoder  *decoder
	payload  []byte // reusable buffer
	greeting string // the most recent greeting received
	// arriving, if not nil, is called periodically while a large message is being received.
	arriving func()
}

func (t *messageTypes) newFrameReader(r io.Reader) *frameReader {
	return &frameReader{Reader: bufio.NewReaderSize(r, 64<<10), decoder: t.newDecoder()}
}

// read reads the next frame. After an error, the connection is no longer usable.
func (r *frameReader) read() (frame, error) {
	var header [headerLength]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return frame{}, err
	}
	if string(header[:3]) != frameMagic {
		return frame{}, errors.New("the peer is using a different protocol")
	}
	if header[3] != frameVersion {
		return frame{}, fmt.Errorf("the peer uses message format version %d, but this server uses version %d; run the same release on both", header[3], frameVersion)
	}
	length := binary.LittleEndian.Uint32(header[8:])
	if length > maxPayload {
		return frame{}, fmt.Errorf("a message of %d bytes exceeds the limit of %d", length, maxPayload)
	}
	payload, err := r.readPayload(int(length))
	if err != nil {
		return frame{}, err
	}
	checksum := crc32.Update(crc32.Checksum(header[8:], castagnoli), castagnoli, payload)
	if checksum != binary.LittleEndian.Uint32(header[4:]) {
		return frame{}, errors.New("message checksum mismatch")
	}
	m, err := r.decoder.decode(binary.LittleEndian.Uint32(header[20:]), payload)
	if len(payload) > sharedPayload {
		r.payload, r.decoder = nil, r.decoder.types.newDecoder()
	}
	if g, ok := m.(greeting); ok {
		r.greeting = g.Text
	}
	return frame{
		greeting: r.greeting,
		from:     node.ID(binary.LittleEndian.Uint32(header[12:])),
		to:       node.ID(binary.LittleEndian.Uint32(header[16:])),
		message:  m,
		size:     headerLength + len(payload),
	}, err
}

// readPayload reads a payload of the given length. It allocates the full buffer only after the
// first chunk has arrived, because the length in the header may be bogus.
func (r *frameReader) readPayload(length int) ([]byte, error) {
	r.payload = slices.Grow(r.payload[:0], min(length, readStep))
	for {
		begin, end := len(r.payload), min(len(r.payload)+readStep, length)
		r.payload = r.payload[:end]
		if _, err := io.ReadFull(r, r.payload[begin:]); err != nil || end == length {
			return r.payload, err
		}
		r.payload = slices.Grow(r.payload, length-end)
		if length > longPayload && r.arriving != nil {
			r.arriving()
		}
	}
}
