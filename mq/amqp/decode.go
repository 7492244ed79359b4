package amqp

import (
	"encoding/binary"

	"quorumlab/internal/queue/table"
)

// reader decodes the fields of a method frame. After an error, it returns only zero values.
type reader struct {
	rest   []byte
	failed bool
	recent [16]string // cache of short strings, most of which repeat
}

// begin resets the reader to decode a new payload.
func (r *reader) begin(b []byte) { r.rest, r.failed = b, false }

// take returns the next n bytes. If the payload is too short, it marks the reader as failed and
// returns a zeroed placeholder.
func (r *reader) take(n int) []byte {
	if n > len(r.rest) {
		r.rest, r.failed = nil, true
		return make([]byte, min(n, 8))
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) octet() byte      { return r.take(1)[0] }
func (r *reader) short() uint16    { return binary.BigEndian.Uint16(r.take(2)) }
func (r *reader) long() uint32     { return binary.BigEndian.Uint32(r.take(4)) }
func (r *reader) longlong() uint64 { return binary.BigEndian.Uint64(r.take(8)) }

// bits reads up to eight flags that are packed into one octet.
func (r *reader) bits(to ...*bool) {
	b := r.octet()
	for i, bit := range to {
		*bit = b&(1<<i) != 0
	}
}

func (r *reader) shortstr() string {
	b := r.take(int(r.octet()))
	if r.failed || len(b) == 0 {
		return ""
	}
	recent := &r.recent[(len(b)+int(b[len(b)-1]))%len(r.recent)]
	if string(b) != *recent {
		*recent = string(b)
	}
	return *recent
}

func (r *reader) longstr() string {
	n := r.long()
	if uint64(n) > uint64(len(r.rest)) {
		r.rest, r.failed = nil, true
		return ""
	}
	return string(r.take(int(n)))
}

// table decodes a field table. The fields are copied out of the payload, because arguments are
// still needed after the next frame has been read.
func (r *reader) table() []table.Field {
	fields, rest, ok := table.Cut(r.rest)
	if !ok {
		r.rest, r.failed = nil, true
		return nil
	}
	r.rest = rest
	for i := range fields {
		fields[i].Raw = append([]byte(nil), fields[i].Raw...)
	}
	return fields
}

// appendShort appends s as an AMQP short string, truncating it to 255 bytes.
func appendShort(b []byte, s string) []byte {
	s = s[:min(len(s), 255)]
	return append(append(b, byte(len(s))), s...)
}

func appendLong(b []byte, n uint32) []byte { return binary.BigEndian.AppendUint32(b, n) }

// appendBits packs up to eight flags into one octet and appends it.
func appendBits(b []byte, bits ...bool) []byte {
	octet := byte(0)
	for i, bit := range bits {
		if bit {
			octet |= 1 << i
		}
	}
	return append(b, octet)
}
