package mq

import (
	"encoding/binary"
	"slices"

	"quorumlab/internal/blob"
	"quorumlab/rsm"
)

const (
	// longContent is the length from which the content of a message is a piece of its own. So
	// a change in its segment neither copies nor writes it again.
	longContent = 32 << 10
	// shortContent is the length up to which a content is copied when its segment is encoded. A
	// piece only points to longer ones until it is written. They may be on the disk, or in the
	// segments of many queues.
	shortContent = 256
)

// newContent returns the content of a message, which owns b. A long one is a whole blob, and all
// copies of the message share it.
func newContent(b []byte) blob.Span {
	if len(b) >= longContent {
		return blob.New(b).Span(0, len(b))
	}
	return blob.Memory(b)
}

// appendContent is appendBytes for a content or a part of it.
func appendContent(b []byte, s blob.Span) []byte {
	return s.AppendTo(binary.AppendUvarint(b, uint64(s.Len())))
}

// piece is the encoding of a segment. It is empty if the segment has changed.
type piece struct {
	encoded *blob.Blob // everything except long contents
	long    blob.List  // the long contents, in order; shared with the messages
	hash    uint64     // zero if unknown
}

// changed makes the next snapshot encode the segment again.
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

// pieceWriter encodes segments, one after the other, in the same memory.
type pieceWriter struct {
	b        []byte
	inserts  []insert // the contents that are neither short nor long
	inserted int      // their length
	long     blob.List
	ends     [segmentSize]int // where contents end in the piece; zero for long ones
}

// insert is a content that belongs before an offset of pieceWriter.b.
type insert struct {
	at      int
	content blob.Span
}

// content appends the content of the message in slot i.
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

// reuse appends a part of an earlier piece. It doesn't load that from the disk.
func (w *pieceWriter) reuse(encoded blob.Span, long blob.List) {
	w.long = append(w.long, long...)
	if encoded.InMemory() { // pointing to it would keep all earlier pieces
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

// finish returns the encoded piece, and begins the next one.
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

// shared returns the content of the message in slot i as a part of the piece, so that it is stored
// only once.
func (w *pieceWriter) shared(p *piece, i int, content blob.Span) blob.Span {
	if end := w.ends[i]; end > 0 {
		return p.encoded.Span(end-content.Len(), content.Len())
	}
	return content
}

// pieceReader decodes a segment. Its contents are parts of the piece.
type pieceReader struct {
	reader
	encoded  blob.Span
	long     blob.List
	longRead int
	restore  func(length uint64) *blob.Blob // if it isn't nil, it returns the next long content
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

// read decodes the piece again.
func (p *piece) read() *pieceReader {
	return newPieceReader(p.encoded.Span(0, p.encoded.Len()), p.long)
}

// bodyReader reads what follows the head of a snapshot. After an error, it returns nothing.
type bodyReader struct {
	rest        *blob.Reader
	longFollows bool // long contents follow their segment. In older snapshots, they are within it
	fixed       bool // what is read stays in memory
	failed      bool
}

// next returns the next bytes. They don't share the memory of the snapshot.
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

// bytes reads bytes behind their length.
func (r *bodyReader) bytes() []byte {
	front := r.rest.Peek(binary.MaxVarintLen64)
	decoded := reader{rest: front}
	length := decoded.number()
	r.rest.Skip(len(front) - len(decoded.rest))
	r.failed = r.failed || decoded.failed
	return r.next(length).Bytes()
}

// restore reads the next piece of a snapshot. One with long contents within it is encoded again.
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
