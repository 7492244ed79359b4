package topics

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// Batch is an encoded record batch in Kafka's message format v2 (KIP-98;
// kafka.apache.org/documentation/#recordbatch). Apart from a few header fields, a batch has the
// same bytes in the produce request, in the log and in the fetch response. The state machine
// therefore reads only the header, and leaves decompression to its clients (see record.go). Call
// Check before any other method.
type Batch []byte

// Byte offsets of the header fields. All fields are big-endian.
const (
	atOffset         = 0  // int64: offset of the first record
	atLength         = 8  // int32: length of the rest of the batch
	atLeaderEpoch    = 12 // int32
	atMagic          = 16 // int8: format version
	atChecksum       = 17 // uint32: CRC-32C of the rest of the batch
	atAttributes     = 21 // int16
	atLastDelta      = 23 // int32: last record's offset minus first record's offset
	atFirstTimestamp = 27 // int64
	atMaxTimestamp   = 35 // int64
	atProducer       = 43 // int64
	atEpoch          = 51 // int16
	atSequence       = 53 // int32: sequence number of the first record
	atCount          = 57 // int32
	headerBytes      = 61
)

// Bits in the attributes field of the header.
const (
	compressionBits  = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

const (
	formatVersion = 2
	lastCodec     = 4  // none, gzip, snappy, lz4, zstd
	noSequence    = -1 // sequence number of a batch that is not deduplicated
)

var (
	bigEndian  = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func (b Batch) int16At(at int) int16 { return int16(bigEndian.Uint16(b[at:])) }
func (b Batch) int32At(at int) int32 { return int32(bigEndian.Uint32(b[at:])) }
func (b Batch) int64At(at int) int64 { return int64(bigEndian.Uint64(b[at:])) }

func (b Batch) putInt16(at int, n int16) { bigEndian.PutUint16(b[at:], uint16(n)) }
func (b Batch) putInt32(at int, n int32) { bigEndian.PutUint32(b[at:], uint32(n)) }
func (b Batch) putInt64(at int, n int64) { bigEndian.PutUint64(b[at:], uint64(n)) }

func (b Batch) hasAttribute(bit int16) bool { return b.int16At(atAttributes)&bit != 0 }

// setAttribute sets an attribute bit. The checksum is stale until SetMaxTimestamp is called.
func (b Batch) setAttribute(bit int16) { b.putInt16(atAttributes, b.int16At(atAttributes)|bit) }

// declaredBytes returns the total length of the batch according to its header.
func (b Batch) declaredBytes() int64 { return atLeaderEpoch + int64(b.int32At(atLength)) }

// sequence returns the producer's sequence number for the first record.
func (b Batch) sequence() int32 { return b.int32At(atSequence) }

// Offset returns the offset of the first record.
func (b Batch) Offset() int64 { return b.int64At(atOffset) }

// End returns the offset that follows the batch's original last record, even if compaction has
// since removed that record.
func (b Batch) End() int64 { return b.Offset() + int64(b.int32At(atLastDelta)) + 1 }

// Count returns the number of records in the batch.
func (b Batch) Count() int32 { return b.int32At(atCount) }

// Compression returns the batch's compression codec ID, or zero if it is uncompressed.
func (b Batch) Compression() int { return int(b.int16At(atAttributes) & compressionBits) }

// Payload returns the encoded records, which may be compressed.
func (b Batch) Payload() []byte { return b[headerBytes:] }

// MaxTimestamp returns the highest timestamp of any record in the batch.
func (b Batch) MaxTimestamp() int64 { return b.int64At(atMaxTimestamp) }

// Timestamp returns a record's timestamp, given its timestampDelta field. With LogAppendTime, the
// server updates only the batch header, and the header's timestamp applies to every record.
func (b Batch) Timestamp(delta int64) int64 {
	if b.LogAppendTime() {
		return b.MaxTimestamp()
	}
	return b.int64At(atFirstTimestamp) + delta
}

// Producer returns the producer that wrote the batch. The ID is negative if the producer is not
// idempotent.
func (b Batch) Producer() Producer {
	return Producer{ID: b.int64At(atProducer), Epoch: b.int16At(atEpoch)}
}

// Transactional reports whether the batch belongs to a transaction.
func (b Batch) Transactional() bool { return b.hasAttribute(transactionalBit) }

// LogAppendTime reports whether the timestamps were assigned by the server rather than the
// producer.
func (b Batch) LogAppendTime() bool { return b.hasAttribute(logAppendTimeBit) }

// Control reports whether b is a control batch, which marks the end of a transaction.
func (b Batch) Control() bool { return b.hasAttribute(controlBit) }

// Check validates the header of a batch received from a client.
func (b Batch) Check() Status {
	// Check the version first: older formats store it at the same offset, but may be shorter than a
	// v2 header.
	if len(b) > atMagic && b[atMagic] != formatVersion {
		return Refuse(UnsupportedForMessageFormat,
			"the records have format %d; set the client's Kafka version to 0.11 or later", b[atMagic])
	}
	if !b.complete() {
		return Refuse(CorruptMessage, "the batch is incomplete")
	}
	lastDelta := b.int32At(atLastDelta)
	switch {
	case b.declaredBytes() < int64(len(b)):
		return Refuse(InvalidRecord, "a request may have only one batch for a partition")
	case b.Count() < 1 || lastDelta != b.Count()-1:
		return Refuse(InvalidRecord, "the batch has %d records, but its last offset delta is %d", b.Count(), lastDelta)
	case b.Compression() > lastCodec:
		return Refuse(InvalidRecord, "compression %d is unknown", b.Compression())
	case b.Control():
		return Refuse(InvalidRecord, "clients may not write control records")
	case b.missingProducerFields():
		return Refuse(InvalidRecord, "the batch lacks a producer ID, an epoch or a sequence number")
	}
	return Status{}
}

// complete reports whether b starts with a complete batch.
func (b Batch) complete() bool {
	if len(b) < headerBytes {
		return false
	}
	return headerBytes <= b.declaredBytes() && b.declaredBytes() <= int64(len(b))
}

// missingProducerFields reports whether the batch is missing a header field that an idempotent or
// transactional producer must set.
func (b Batch) missingProducerFields() bool {
	sender := b.Producer()
	if !sender.idempotent() {
		return b.Transactional()
	}
	return sender.Epoch < 0 || b.sequence() < 0
}

// checksum computes the batch's CRC-32C. The checksum excludes the base offset and leader epoch, so
// that a server can set those fields without reading the whole batch.
func (b Batch) checksum() uint32 { return crc32.Checksum(b[atAttributes:], castagnoli) }

// Intact reports whether the stored checksum matches the batch's contents.
func (b Batch) Intact() bool { return bigEndian.Uint32(b[atChecksum:]) == b.checksum() }

// SetMaxTimestamp sets the header's maximum timestamp and recomputes the checksum.
func (b Batch) SetMaxTimestamp(t int64) {
	b.putInt64(atMaxTimestamp, t)
	bigEndian.PutUint32(b[atChecksum:], b.checksum())
}

// Batches iterates over the concatenated batches in b, stopping at the first incomplete batch. Each
// batch's capacity is limited to its length, so appending to it cannot overwrite the next batch.
func Batches(b []byte) iter.Seq[Batch] {
	return func(yield func(Batch) bool) {
		rest := Batch(b)
		for rest.complete() {
			length := rest.declaredBytes()
			if !yield(rest[:length:length]) {
				return
			}
			rest = rest[length:]
		}
	}
}

// Record is the content of a Kafka record. A nil Key or Value is encoded as null.
type Record struct {
	Key     []byte
	Value   []byte
	Headers []Header
}

// Header is a name-value pair attached to a record.
type Header struct {
	Name  string
	Value string
}

// NewBatch returns an uncompressed batch in which all records have the same timestamp.
func NewBatch(p Producer, sequence int32, transactional bool, timestamp int64, records ...Record) Batch {
	b := make(Batch, headerBytes)
	for i, r := range records {
		b = appendNullable(b, r.encode(i))
	}
	b.putInt32(atLength, int32(len(b)-atLeaderEpoch))
	b[atMagic] = formatVersion
	if transactional {
		b.setAttribute(transactionalBit)
	}
	b.putInt32(atLastDelta, int32(len(records)-1))
	b.putInt64(atFirstTimestamp, timestamp)
	b.putInt64(atProducer, p.ID)
	b.putInt16(atEpoch, p.Epoch)
	b.putInt32(atSequence, sequence)
	b.putInt32(atCount, int32(len(records)))
	b.SetMaxTimestamp(timestamp) // must come last, because it computes the checksum
	return b
}

// encode returns the encoded record without its length prefix. offsetDelta is the record's index in
// the batch.
func (r Record) encode(offsetDelta int) []byte {
	b := []byte{0, 0} // attributes and timestamp delta
	b = binary.AppendVarint(b, int64(offsetDelta))
	b = appendNullable(b, r.Key)
	b = appendNullable(b, r.Value)
	b = binary.AppendVarint(b, int64(len(r.Headers)))
	for _, h := range r.Headers {
		b = appendNullable(b, []byte(h.Name))
		b = appendNullable(b, []byte(h.Value))
	}
	return b
}

// appendNullable appends a length-prefixed field. A nil field is encoded as null, with length -1.
func appendNullable(b, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(b, -1)
	}
	b = binary.AppendVarint(b, int64(len(field)))
	return append(b, field...)
}

// newMarker returns the control batch that ends a transaction in a partition (KIP-98). The marker
// occupies an offset, but consumers do not return it to the application.
func newMarker(p Producer, commit bool, timestamp int64) Batch {
	marker := Record{
		Key:   []byte{0, 0, 0, 0},       // int16 version, int16 type: 0 is abort, 1 is commit
		Value: []byte{0, 0, 0, 0, 0, 0}, // int16 version, int32 coordinator epoch
	}
	if commit {
		marker.Key[3] = 1
	}
	b := NewBatch(p, noSequence, true, timestamp, marker)
	b.setAttribute(controlBit)
	b.SetMaxTimestamp(timestamp)
	return b
}
