package mq

import (
	"encoding/binary"
	"slices"

	"quorumlab/internal/consensus/blob"
	"quorumlab/rsm"
)

const (
	// longContent is the size at which a message's content, meaning its properties and body, is
	// stored as a separate blob in a snapshot. The content is then not copied or rewritten when
	// neighbouring messages change.
	longContent = 32 << 10
	// shortContent is the maximum size of message content that is copied when its segment is
	// encoded for a snapshot. Larger content is only referenced until the snapshot is written,
	// because it may be on disk or shared by many queues.
	shortContent = 256
)

// newContent wraps b as message content, taking ownership of b. Long content is stored in a
// separate blob that all copies of the message share.
func newContent(b []byte) blob.Span {
	if len(b) >= longContent {
		return blob.New(b).Span(0, len(b))
	}
	return blob.Memory(b)
}

// appendContent is like appendBytes, but takes a blob.Span.
func appendContent(b []byte, s blob.Span) []byte {
	return s.AppendTo(binary.AppendUvarint(b, uint64(s.Len())))
}

// piece is the cached snapshot encoding of a segment, which is a fixed-size range of a queue's
// messages or a log's records. It is reset to the zero value when the segment changes.
type piece struct {
	encoded *blob.Blob // the encoding, excluding long message contents
	long    blob.List  // the contents of the segment's large messages, in order; the messages share these blobs
	hash    uint64     // cached hash, or zero if not yet computed
}

// changed invalidates the cached encoding, so that the next snapshot encodes the segment again.
func (p *piece) changed() { *p = piece{} }

// sum returns a hash of the piece.
func (p *piece) sum() uint64 {
	if p.hash == 0 {
		p.hash = rsm.HashBytes(0, p.encoded.Bytes())
		for _, content := range p.long {
			p.hash = rsm.HashBytes(p.hash, content.Bytes())
		}
	}
	return p.hash
}

// pieceWriter serialises segments of messages for a snapshot, one segment at a time, reusing its
// buffers.
type pieceWriter struct {
	b        []byte
	inserts  []insert // medium-sized contents, referenced rather than copied
	inserted int      // total size of inserts
	long     blob.List
	// offset in the encoding at which each message's content ends; zero if the content is stored
	// separately
	ends [segmentSize]int
}

// insert is message content that is to be spliced into pieceWriter.b at offset at.
type insert struct {
	at      int
	content blob.Span
}

// content appends the properties and body of the segment's i-th message to the encoding. Small
// content is copied, medium-sized content is referenced, and large content becomes a separate blob.
func (w *pieceWriter) content(i int, content blob.Span) {
	w.b = binary.AppendUvarint(w.b, uint64(content.Len()))
	switch {
	case content.Len() >= longContent:
		w.long, w.ends[i] = append(w.long, content.Blob()), 0
		return
	case content.Len() > shortContent:
		w.insert(content)
	default:
		w.b = content.AppendTo(w.b)
	}
	w.ends[i] = len(w.b) + w.inserted
}

// reuse appends part of the segment's previous encoding to the new one, without loading it from
// disk.
func (w *pieceWriter) reuse(encoded blob.Span, long blob.List) {
	w.long = append(w.long, long...)
	if encoded.InMemory() { // copy the bytes, because a reference would keep all earlier encodings of the segment in memory
		w.b = encoded.AppendTo(w.b)
	} else {
		w.insert(encoded)
	}
}

func (w *pieceWriter) insert(content blob.Span) {
	w.inserted += content.Len()
	if last := len(w.inserts) - 1; last >= 0 && w.inserts[last].at == len(w.b) {
		if both, ok := w.inserts[last].content.Join(content); ok {
			w.inserts[last].content = both
			return
		}
	}
	w.inserts = append(w.inserts, insert{len(w.b), content})
}

func (w *pieceWriter) position() piecePosition {
	return piecePosition{int32(len(w.b) + w.inserted), int32(len(w.long))}
}

// finish returns the segment's completed encoding and resets the writer for the next segment.
func (w *pieceWriter) finish() piece {
	b := slices.Clone(w.b)
	p := piece{encoded: blob.New(b), long: slices.Clone(w.long)}
	if len(w.inserts) > 0 {
		spans, at := make([]blob.Span, 0, 2*len(w.inserts)+1), 0
		for _, x := range w.inserts {
			spans, at = append(spans, blob.Memory(b[at:x.at]), x.content), x.at
		}
		p.encoded = blob.Compose(append(spans, blob.Memory(b[at:])))
	}
	clear(w.inserts)
	clear(w.long)
	w.b = w.b[:0]
	w.inserts = w.inserts[:0]
	w.inserted = 0
	w.long = w.long[:0]
	return p
}

// shared returns the content of the segment's i-th message as a reference into p, the encoding that
// was just finished, so that the message and the snapshot share one copy.
func (w *pieceWriter) shared(p *piece, i int, content blob.Span) blob.Span {
	if end := w.ends[i]; end > 0 {
		return p.encoded.Span(end-content.Len(), content.Len())
	}
	return content
}

// pieceReader decodes the snapshot encoding of a segment. The message contents that it returns
// refer to the encoding rather than copying it.
type pieceReader struct {
	reader
	encoded  blob.Span
	long     blob.List
	longRead int
	restore  func(length uint64) *blob.Blob // if non-nil, supplies the next long content
}

func newPieceReader(encoded blob.Span, long blob.List) *pieceReader {
	return &pieceReader{reader: reader{rest: encoded.Bytes()}, encoded: encoded, long: long}
}

func (r *pieceReader) content() blob.Span {
	length := r.number()
	if length >= longContent {
		b := r.nextLong(length)
		return b.Span(0, b.Len())
	}
	begin := r.encoded.Len() - len(r.rest)
	return r.encoded.Slice(begin, begin+len(r.next(length)))
}

func (r *pieceReader) nextLong(length uint64) *blob.Blob {
	if r.restore != nil {
		return r.restore(length)
	}
	r.longRead++
	return r.long[r.longRead-1]
}

func (r *pieceReader) position() piecePosition {
	return piecePosition{int32(r.encoded.Len() - len(r.rest)), int32(r.longRead)}
}

// read returns a reader positioned at the start of the encoded segment.
func (p *piece) read() *pieceReader {
	return newPieceReader(p.encoded.Span(0, p.encoded.Len()), p.long)
}

// bodyReader reads the bulk data of a snapshot, such as messages and log records, which follows the
// metadata. After the first error, its methods return empty values.
type bodyReader struct {
	rest *blob.Reader
	// longFollows reports whether the contents of large messages are stored after their segment's
	// encoding. Older snapshots store them within it.
	longFollows bool
	fixed       bool // keep the returned blobs in memory rather than on disk
	failed      bool
}

// next returns the next length bytes as a blob that does not alias the snapshot's memory.
func (r *bodyReader) next(length uint64) *blob.Blob {
	r.failed = r.failed || length > uint64(min(r.rest.Len(), 1<<31-1))
	if r.failed {
		return blob.New(nil)
	}
	b := r.rest.Take(int(length))
	if r.fixed {
		return blob.Fixed(b.Bytes())
	}
	return b
}

// bytes reads a length-prefixed byte slice.
func (r *bodyReader) bytes() []byte {
	front := r.rest.Peek(binary.MaxVarintLen64)
	decoded := reader{rest: front}
	length := decoded.number()
	r.rest.Skip(len(front) - len(decoded.rest))
	r.failed = r.failed || decoded.failed
	return r.next(length).Bytes()
}

// restore reads the next encoded segment from a snapshot into p, and returns a reader for it. If
// the encoding contains large messages inline, as in older snapshots, p is invalidated so that the
// segment is encoded again.
func (p *piece) restore(snapshot *bodyReader, length int) *pieceReader {
	p.encoded = snapshot.next(uint64(length))
	r := p.read()
	r.restore = func(length uint64) *blob.Blob {
		if !snapshot.longFollows {
			p.changed()
			return blob.New(slices.Clone(r.next(length)))
		}
		p.long = append(p.long, snapshot.next(length))
		return p.long[len(p.long)-1]
	}
	return r
}
