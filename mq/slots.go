package mq

import (
	"iter"

	"quorumlab/internal/consensus/blob"
)

const (
	// blockSize is the number of consecutive messages in a queue whose storage is allocated
	// together.
	blockSize     = 8
	segmentBlocks = segmentSize / blockSize
)

// block is a fixed-size array of consecutive message slots. Messages never move within memory, so a
// queue can safely hold pointers to them.
type block [blockSize]message

func (b *block) hasLeased() bool {
	for i := range b {
		if b[i].state == leased {
			return true
		}
	}
	return false
}

// segmentSlots holds the decoded messages of a segment. Storage is allocated in small blocks,
// because a broadcast may put just a few messages into each of thousands of queues. A block can be
// frozen, which frees it and leaves its messages only in the segment's most recent snapshot
// encoding.
type segmentSlots struct {
	blocks [segmentBlocks]*block // nil for frozen or empty blocks
	stored *storedBlocks         // nil if no block is frozen
}

// storedBlocks is a segment's snapshot encoding with an index, which allows each block of messages
// to be decoded separately. The starts field holds the start of each block, followed by the end of
// the last block.
type storedBlocks struct {
	piece
	first  uint64 // first message position in the segment
	starts [segmentBlocks + 1]piecePosition
}

// piecePosition is a location in an encoded segment: a byte offset, and an index into the list of
// large messages whose contents are stored separately.
type piecePosition struct{ offset, long int32 }

// findBlocks indexes an encoded segment by scanning it for the start of each block of blockSize
// message positions.
func findBlocks(p piece) *storedBlocks {
	r := p.read()
	s := &storedBlocks{piece: p, first: r.number() * segmentSize}
	r.number() // skip the message count
	var key string
	for number := range s.starts {
		s.starts[number] = r.position()
		for len(r.rest) > 0 && int(r.rest[0])/blockSize == number {
			r.byte()
			new(message).decode(r, &key)
		}
	}
	return s
}

// has reports whether the encoded segment contains any messages in the block with the given number.
func (s *storedBlocks) has(number int) bool {
	return s != nil && s.starts[number] != s.starts[number+1]
}

// encoding returns the encoded messages of one block, and the contents of its large messages, which
// are stored separately.
func (s *storedBlocks) encoding(number int) (blob.Span, blob.List) {
	begin, end := s.starts[number], s.starts[number+1]
	return s.encoded.Span(int(begin.offset), int(end.offset-begin.offset)), s.long[begin.long:end.long]
}

func (s *storedBlocks) decode(number int, b *block) {
	r := newPieceReader(s.encoding(number))
	var key string
	for len(r.rest) > 0 {
		i := uint64(r.byte())
		msg := &b[i%blockSize]
		msg.pos = s.first + i
		msg.decode(r, &key)
	}
}

// at returns the storage for the segment's i-th message, allocating its block and decoding the
// block's messages if necessary.
func (s *segmentSlots) at(i uint64) *message {
	number := int(i / blockSize)
	if s.blocks[number] == nil {
		s.thaw(number)
	}
	return &s.blocks[number][i%blockSize]
}

func (s *segmentSlots) thaw(number int) {
	b := new(block)
	if s.stored.has(number) {
		s.stored.decode(number, b)
	}
	s.blocks[number] = b
}

// freeze frees each block of decoded messages that contains no leased message. The segment must not
// have changed since it was last encoded, because the messages will be decoded again from that
// encoding.
func (s *segmentSlots) freeze() {
	for number, b := range s.blocks {
		if b != nil && !b.hasLeased() {
			s.blocks[number] = nil
		}
	}
}

func (s *segmentSlots) hasLeased() bool {
	for _, b := range s.blocks {
		if b != nil && b.hasLeased() {
			return true
		}
	}
	return false
}

// messages iterates over all of the segment's messages in order, decoding those that exist only in
// encoded form.
func (s *segmentSlots) messages() iter.Seq[*message] {
	return func(yield func(*message) bool) {
		for number := range s.blocks {
			if s.blocks[number] == nil && s.stored.has(number) {
				s.thaw(number)
			}
			for _, msg := range s.thawed(number) {
				if !yield(msg) {
					return
				}
			}
		}
	}
}

// thawed iterates over the decoded messages in a block, with their indexes in the segment. It
// yields nothing if the block exists only in encoded form.
func (s *segmentSlots) thawed(number int) iter.Seq2[int, *message] {
	return func(yield func(int, *message) bool) {
		b := s.blocks[number]
		for i := 0; b != nil && i < len(b); i++ {
			if b[i].state != absent && !yield(number*blockSize+i, &b[i]) {
				return
			}
		}
	}
}

// encode appends the segment's messages to w, which already holds the segment header, and returns
// the finished encoding. Blocks of messages that exist only in the previous encoding are carried
// over without being decoded.
func (s *segmentSlots) encode(w *pieceWriter, first uint64) piece {
	next := storedBlocks{first: first}
	for number, b := range s.blocks {
		next.starts[number] = w.position()
		if b == nil && s.stored.has(number) {
			w.reuse(s.stored.encoding(number))
		}
		for i, msg := range s.thawed(number) {
			msg.encode(w, i)
		}
	}
	next.starts[segmentBlocks] = w.position()
	next.piece = w.finish()
	if s.stored == nil {
		s.stored = new(storedBlocks)
	}
	*s.stored = next
	for number := range s.blocks {
		for i, msg := range s.thawed(number) {
			msg.content = w.shared(&next.piece, i, msg.content)
		}
	}
	return next.piece
}
