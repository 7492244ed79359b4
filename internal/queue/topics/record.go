package topics

import (
	"encoding/binary"
	"errors"
	"iter"
	"slices"
)

// Codec compresses and decompresses the records in a batch. The number argument is a non-zero codec
// ID, as returned by [Batch.Compression]. Package records implements all of Kafka's codecs.
type Codec interface {
	Compress(number int, records []byte) ([]byte, error)
	Decompress(number int, payload []byte) ([]byte, error)
}

// StoredRecord is a decoded record, which may alias the memory of its batch. A nil Key or Value
// represents null.
type StoredRecord struct {
	Offset    int64
	Timestamp int64
	Key       []byte
	Value     []byte
	headers   []byte // encoded count and headers; most callers do not need them decoded
	encoded   []byte // the whole encoded record, without its length prefix
}

// Headers returns the record's headers. If a name occurs more than once, the last value wins.
func (r StoredRecord) Headers() map[string]string {
	headers := map[string]string{}
	in := reader{rest: r.headers}
	count := in.readNumber()
	for range count {
		name := in.readField()
		value := in.readNullableField()
		headers[string(name)] = string(value)
	}
	return headers
}

var errRecords = errors.New("their lengths or offsets are wrong")

// EachRecord decompresses the batch if necessary and calls do for each record. It stops and returns
// an error at the first malformed record.
func (b Batch) EachRecord(codec Codec, do func(StoredRecord)) (err error) {
	payload := b.Payload()
	if b.Compression() != 0 {
		payload, err = codec.Decompress(b.Compression(), payload)
		if err != nil {
			return err
		}
	}
	in := reader{rest: payload}
	lowest := b.Offset()
	for range b.Count() {
		record, ok := b.parseRecord(in.readField())
		// Compaction can leave gaps between offsets, so we only require them to increase. Check
		// ensures that a batch from a producer cannot contain gaps.
		if !ok || record.Offset < lowest || record.Offset >= b.End() {
			return errRecords
		}
		lowest = record.Offset + 1
		do(record)
	}
	if len(in.rest) > 0 {
		return errRecords
	}
	return nil
}

// parseRecord decodes one record of the batch (kafka.apache.org/documentation/#record). The offset
// and timestamp are stored as deltas from the batch header, which keeps them small and lets a
// server assign the batch's offset without modifying its records.
func (b Batch) parseRecord(encoded []byte) (r StoredRecord, ok bool) {
	in := reader{rest: encoded}
	in.readBytes(1) // skip the unused attributes byte
	r.Timestamp = b.Timestamp(in.readNumber())
	r.Offset = b.Offset() + in.readNumber()
	r.Key = in.readNullableField()
	r.Value = in.readNullableField()
	r.headers = in.rest
	r.encoded = encoded
	in.skipHeaders()
	return r, !in.failed && len(in.rest) == 0
}

// withRecords returns a copy of b that contains only the records in kept. The header retains its
// offset range and base timestamp, so the records do not need to be re-encoded.
func (b Batch) withRecords(codec Codec, kept []StoredRecord) (rest Batch, err error) {
	var payload []byte
	latest := kept[0].Timestamp
	for _, r := range kept {
		payload = appendNullable(payload, r.encoded)
		latest = max(latest, r.Timestamp)
	}
	if b.Compression() != 0 {
		payload, err = codec.Compress(b.Compression(), payload)
		if err != nil {
			return nil, err
		}
	}
	rest = slices.Concat(b[:headerBytes], payload)
	rest.putInt32(atLength, int32(len(rest)-atLeaderEpoch))
	rest.putInt32(atCount, int32(len(kept)))
	rest.SetMaxTimestamp(latest) // must come last, because it computes the checksum
	return rest, nil
}

// WithOutcomes iterates over the batches in a fetch response, and reports for each whether it
// belongs to an aborted transaction.
func WithOutcomes(batches []byte, aborted []Span) iter.Seq2[Batch, bool] {
	return func(yield func(Batch, bool) bool) {
		afterMarker := map[int64]int64{} // offset after each producer's most recent marker
		for b := range Batches(batches) {
			producerID := b.Producer().ID
			if b.Control() {
				afterMarker[producerID] = b.End()
			}
			if !yield(b, isAborted(b, aborted, afterMarker[producerID])) {
				return
			}
		}
	}
}

// isAborted reports whether a batch belongs to an aborted transaction. A fetch response lists only
// where each aborted transaction starts, and the transaction extends to its producer's next commit
// or abort marker (KIP-98). Any transaction that started before afterMarker, the offset after that
// producer's latest marker, has therefore already ended.
func isAborted(b Batch, aborted []Span, afterMarker int64) bool {
	if !b.Transactional() {
		return false
	}
	for _, span := range aborted {
		if span.Producer == b.Producer().ID && afterMarker <= span.First && span.First <= b.Offset() {
			return true
		}
	}
	return false
}

// reader decodes the fields of a record. Errors are sticky, so the caller needs to check for
// failure only once.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) readNumber() int64 {
	n, width := binary.Varint(r.rest)
	if width <= 0 {
		r.failed = true
		return 0
	}
	r.rest = r.rest[width:]
	return n
}

func (r *reader) readBytes(length int64) []byte {
	if r.failed || length < 0 || length > int64(len(r.rest)) {
		r.failed = true
		return nil
	}
	b := r.rest[:length]
	r.rest = r.rest[length:]
	return b
}

// readField reads a length-prefixed byte slice.
func (r *reader) readField() []byte {
	length := r.readNumber()
	return r.readBytes(length)
}

// readNullableField is like readField, but returns nil for a null field, which has length -1.
func (r *reader) readNullableField() []byte {
	length := r.readNumber()
	if length == -1 {
		return nil
	}
	return r.readBytes(length)
}

func (r *reader) skipHeaders() {
	count := r.readNumber()
	if count < 0 {
		r.failed = true
	}
	for i := int64(0); i < count && !r.failed; i++ {
		r.readField()         // header name
		r.readNullableField() // header value
	}
}
