package topics

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// Batch is a record batch in Kafka's format 2 (KIP-98; kafka.apache.org/documentation/#recordbatch).
// A batch has the same bytes in the producer's request, in the log and in the consumer's answer, apart
// from a few fields of its header. So the state machine reads only the header, and never decompresses the
// records. Its clients do that, in record.go. Call Check before any other method.
type Batch []byte

// Where the fields of the header begin. All are big-endian.
const (
	atOffset         = 0  // int64: of the first record
	atLength         = 8  // int32: of the rest of the batch
	atLeaderEpoch    = 12 // int32
	atMagic          = 16 // int8: the version of the format
	atChecksum       = 17 // uint32: CRC-32C of the rest of the batch
	atAttributes     = 21 // int16
	atLastDelta      = 23 // int32: the offset of the last record, minus that of the first
	atFirstTimestamp = 27 // int64
	atMaxTimestamp   = 35 // int64
	atProducer       = 43 // int64
	atEpoch          = 51 // int16
	atSequence       = 53 // int32: of the first record
	atCount          = 57 // int32
	headerBytes      = 61
)

// Bits of the attributes.
const (
	compressionBits  = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

const (
	formatVersion = 2
	lastCodec     = 4  // none, gzip, snappy, lz4, zstd
	noSequence    = -1 // of a batch whose repetitions are not detected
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

// setAttribute sets a bit. The checksum is wrong until SetMaxTimestamp is called.
func (b Batch) setAttribute(bit int16) { b.putInt16(atAttributes, b.int16At(atAttributes)|bit) }

// declaredBytes returns the length of the whole batch according to its header.
func (b Batch) declaredBytes() int64 { return atLeaderEpoch + int64(b.int32At(atLength)) }

// sequence returns the producer's sequence number for the first record.
func (b Batch) sequence() int32 { return b.int32At(atSequence) }

// Offset returns the offset of the first record.
func (b Batch) Offset() int64 { return b.int64At(atOffset) }

// End returns the offset after the last record that the batch had when it was written. Compaction may have
// dropped that record.
func (b Batch) End() int64 { return b.Offset() + int64(b.int32At(atLastDelta)) + 1 }

// Count returns the number of records.
func (b Batch) Count() int32 { return b.int32At(atCount) }

// Compression returns the number of the codec, or zero.
func (b Batch) Compression() int { return int(b.int16At(atAttributes) & compressionBits) }

// Payload returns the records, which may be compressed.
func (b Batch) Payload() []byte { return b[headerBytes:] }

// MaxTimestamp returns the latest timestamp of a record.
func (b Batch) MaxTimestamp() int64 { return b.int64At(atMaxTimestamp) }

// Timestamp returns the timestamp of a record, given its field timestampDelta. With LogAppendTime, the
// server has changed only the header, and that time counts for all records.
func (b Batch) Timestamp(delta int64) int64 {
	if b.LogAppendTime() {
		return b.MaxTimestamp()
	}
	return b.int64At(atFirstTimestamp) + delta
}

// Producer returns the sender. Its ID is negative if it isn't idempotent.
func (b Batch) Producer() Producer {
	return Producer{ID: b.int64At(atProducer), Epoch: b.int16At(atEpoch)}
}

// Transactional reports whether the batch belongs to a transaction.
func (b Batch) Transactional() bool { return b.hasAttribute(transactionalBit) }

// LogAppendTime reports whether the timestamps are the server's.
func (b Batch) LogAppendTime() bool { return b.hasAttribute(logAppendTimeBit) }

// Control reports whether the batch is the marker at the end of a transaction.
func (b Batch) Control() bool { return b.hasAttribute(controlBit) }

// Check checks the header of a batch from a client.
func (b Batch) Check() Status {
	// Older formats have their version at the same place, but may be shorter than this header.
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

// complete reports whether b begins with a whole batch.
func (b Batch) complete() bool {
	if len(b) < headerBytes {
		return false
	}
	return headerBytes <= b.declaredBytes() && b.declaredBytes() <= int64(len(b))
}

// missingProducerFields reports whether a field is missing that idempotence or a transaction needs.
func (b Batch) missingProducerFields() bool {
	sender := b.Producer()
	if !sender.idempotent() {
		return b.Transactional()
	}
	return sender.Epoch < 0 || b.sequence() < 0
}

// checksum computes the checksum. It doesn't cover the offset and the leader's epoch, so that a server can
// set those without reading the whole batch.
func (b Batch) checksum() uint32 { return crc32.Checksum(b[atAttributes:], castagnoli) }

// Intact reports whether the checksum is right.
func (b Batch) Intact() bool { return bigEndian.Uint32(b[atChecksum:]) == b.checksum() }

// SetMaxTimestamp changes the header and its checksum.
func (b Batch) SetMaxTimestamp(t int64) {
	b.putInt64(atMaxTimestamp, t)
	bigEndian.PutUint32(b[atChecksum:], b.checksum())
}

// Batches returns the batches that follow each other in b. It stops at one that is incomplete. The
// batches have no spare capacity, so appending to one doesn't overwrite the next.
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

// Record is the content of a record. A nil key or value is null.
type Record struct {
	Key     []byte
	Value   []byte
	Headers []Header
}

// Header is a header of a record.
type Header struct {
	Name  string
	Value string
}

// NewBatch returns an uncompressed batch, in which all records have one timestamp.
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
	b.SetMaxTimestamp(timestamp) // last, because it computes the checksum
	return b
}

// encode returns the bytes of a record without its length. The delta is its index in the batch.
func (r Record) encode(offsetDelta int) []byte {
	b := []byte{0, 0} // the attributes and the timestamp's delta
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

// appendNullable appends a field behind its length. The length -1 means null.
func appendNullable(b, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(b, -1)
	}
	b = binary.AppendVarint(b, int64(len(field)))
	return append(b, field...)
}

// newMarker returns the control batch that ends a transaction in a partition (KIP-98). It takes up an
// offset, but consumers don't pass it on to the application.
func newMarker(p Producer, commit bool, timestamp int64) Batch {
	marker := Record{
		Key:   []byte{0, 0, 0, 0},       // int16 version, int16 type: 0 is abort, 1 is commit
		Value: []byte{0, 0, 0, 0, 0, 0}, // int16 version, int32 epoch of the coordinator
	}
	if commit {
		marker.Key[3] = 1
	}
	b := NewBatch(p, noSequence, true, timestamp, marker)
	b.setAttribute(controlBit)
	b.SetMaxTimestamp(timestamp)
	return b
}
