package rsm

import (
	"encoding/binary"
	"math"

	"quorumlab/node"
)

// Decoder reads the binary encoding that protocols use on disk and that state machines use in
// snapshots. Numbers are unsigned varints, and byte strings are prefixed with their length. After
// an error, every read returns a zero value.
type Decoder struct {
	rest   []byte
	failed bool
}

// NewDecoder returns a decoder that reads from b. The caller must not modify b afterwards, because
// Bytes returns slices of it.
func NewDecoder(b []byte) *Decoder { return &Decoder{rest: b} }

// Number reads an unsigned varint.
func (d *Decoder) Number() uint64 {
	n, width := binary.Uvarint(d.rest)
	if width <= 0 {
		d.Fail()
		return 0
	}
	d.rest = d.rest[width:]
	return n
}

// Bytes reads a length-prefixed byte string, which may be empty.
func (d *Decoder) Bytes() []byte {
	length := d.Number()
	if length > uint64(len(d.rest)) {
		d.Fail()
		return nil
	}
	b := d.rest[:length:length]
	d.rest = d.rest[length:]
	return b
}

// ID reads a machine ID.
func (d *Decoder) ID() node.ID {
	n := d.Number()
	if n > math.MaxUint32 {
		d.Fail()
		return 0
	}
	return node.ID(uint32(n))
}

// Request reads a request that was encoded by [Request.AppendTo].
func (d *Decoder) Request() Request {
	return Request{Client: ClientID(d.Number()), Sequence: d.Number(), Command: d.Bytes()}
}

// AppendTo appends the encoding of r to b and returns the extended slice. It omits ReadOnly,
// because a read-only request in the log is applied like any other.
func (r *Request) AppendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(r.Client))
	b = binary.AppendUvarint(b, r.Sequence)
	b = binary.AppendUvarint(b, uint64(len(r.Command)))
	return append(b, r.Command...)
}

// Rest returns the bytes that have not been read.
func (d *Decoder) Rest() []byte { return d.rest }

// More reports whether there are more bytes to read.
func (d *Decoder) More() bool { return len(d.rest) > 0 }

// Fail marks the input as invalid and discards the unread bytes.
func (d *Decoder) Fail() { d.failed, d.rest = true, nil }

// Failed reports whether the input was truncated or invalid.
func (d *Decoder) Failed() bool { return d.failed }

// Done reports whether the whole input was read without an error.
func (d *Decoder) Done() bool { return !d.failed && len(d.rest) == 0 }
